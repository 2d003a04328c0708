/** The ONNX operators that any model may use: tensor functions that always end, use no random numbers and access no files. */

/** Default domain, `ai.onnx`. Left out on purpose: Loop, Scan, If and SequenceMap (unbounded work), random operators and image decoding. */
const TENSOR_OPERATORS = `
  Abs Acos Acosh Add AffineGrid And ArgMax ArgMin Asin Asinh Atan Atanh Attention AveragePool BatchNormalization BitShift BitwiseAnd
  BitwiseNot BitwiseOr BitwiseXor Cast CastLike Ceil Celu Clip Compress Concat Constant ConstantOfShape Conv ConvInteger ConvTranspose
  Cos Cosh CumSum DequantizeLinear Det Div Dropout DynamicQuantizeLinear Einsum Elu Equal Erf Exp Expand EyeLike Flatten Floor GRU
  Gather GatherElements GatherND Gelu Gemm GlobalAveragePool GlobalLpPool GlobalMaxPool Greater GreaterOrEqual GroupNormalization
  HardSigmoid HardSwish Hardmax Identity InstanceNormalization IsInf IsNaN LRN LSTM LayerNormalization LeakyRelu Less LessOrEqual Log
  LogSoftmax LpNormalization LpPool MatMul MatMulInteger Max MaxPool Mean MeanVarianceNormalization Min Mish Mod Mul Neg NonZero Not
  OneHot Or PRelu Pad Pow QLinearConv QLinearMatMul QuantizeLinear RMSNormalization RNN Range Reciprocal ReduceL1 ReduceL2 ReduceLogSum
  ReduceLogSumExp ReduceMax ReduceMean ReduceMin ReduceProd ReduceSum ReduceSumSquare Relu Reshape Resize RotaryEmbedding Round
  ScatterElements ScatterND Selu Shape Shrink Sigmoid Sign Sin Sinh Size Slice Softmax Softplus Softsign Split Sqrt Squeeze
  StringNormalizer Sub Sum Swish Tan Tanh TensorScatter TfIdfVectorizer ThresholdedRelu Tile TopK Transpose Trilu Unique Unsqueeze
  Where Xor`;

/** Domain `ai.onnx.ml`: everything but CastMap, whose input is a map. ZipMap is removed before a model runs. */
const ML_OPERATORS = `
  ArrayFeatureExtractor Binarizer CategoryMapper DictVectorizer FeatureVectorizer Imputer LabelEncoder LinearClassifier LinearRegressor
  Normalizer OneHotEncoder SVMClassifier SVMRegressor Scaler TreeEnsemble TreeEnsembleClassifier TreeEnsembleRegressor ZipMap`;

const words = (text: string): string[] => text.trim().split(/\s+/);
const ALLOWED = new Set([
  ...words(TENSOR_OPERATORS),
  ...words(ML_OPERATORS).map((name) => `ai.onnx.ml.${name}`),
  // scikit-learn's text models are exported with this operator. It matches its patterns in linear time.
  'com.microsoft.Tokenizer',
  // The optimiser of ONNX Runtime fuses the layers of transformers into these.
  ...words('Attention BiasGelu SkipLayerNormalization').map((name) => `com.microsoft.${name}`),
]);

/** The name of an ONNX operator in messages and in `allowOperators`, such as `Add`, `ai.onnx.ml.ZipMap`, `com.example.Thing`. */
export function operatorName(domain: string, opType: string): string {
  return domain === '' || domain === 'ai.onnx' ? opType : `${domain}.${opType}`;
}

/** True if the ONNX operator is on the list, or if the person who runs the node allowed it by name. */
export function isAllowed(name: string, extra: readonly string[]): boolean {
  return ALLOWED.has(name) || extra.includes(name);
}
