/** The ONNX operators that any model may use: tensor functions that always end, use no random numbers and access no files. */

/**
 * Default domain, `ai.onnx`, up to `MAX_OPSET`. Left out on purpose: Loop, Scan and SequenceMap (unbounded work), random operators and
 * image decoding. `If` runs one branch once, and its branches are checked too. ONNX Runtime adds SimplifiedLayerNormalization here.
 */
const TENSOR_OPERATORS = `
  Abs Acos Acosh Add AffineGrid And ArgMax ArgMin Asin Asinh Atan Atanh Attention AveragePool BatchNormalization BitCast BitShift
  BitwiseAnd BitwiseNot BitwiseOr BitwiseXor BlackmanWindow Cast CastLike Ceil Celu CenterCropPad Clip Col2Im Compress Concat
  ConcatFromSequence Constant ConstantOfShape Conv ConvInteger ConvTranspose Cos Cosh CumProd CumSum DFT DeformConv DepthToSpace
  DequantizeLinear Det Div Dropout DynamicQuantizeLinear Einsum Elu Equal Erf Exp Expand EyeLike Flatten Floor GRU Gather
  GatherElements GatherND Gelu Gemm GlobalAveragePool GlobalLpPool GlobalMaxPool Greater GreaterOrEqual GridSample GroupNormalization
  HammingWindow HannWindow HardSigmoid HardSwish Hardmax Identity If InstanceNormalization IsInf IsNaN LRN LSTM LayerNormalization
  LeakyRelu Less LessOrEqual Log LogSoftmax LpNormalization LpPool MatMul MatMulInteger Max MaxPool MaxRoiPool MaxUnpool Mean
  MeanVarianceNormalization MelWeightMatrix Min Mish Mod Mul Neg NegativeLogLikelihoodLoss NonMaxSuppression NonZero Not OneHot
  Optional OptionalGetElement OptionalHasElement Or PRelu Pad Pow QLinearConv QLinearMatMul QuantizeLinear RMSNormalization RNN Range
  Reciprocal ReduceL1 ReduceL2 ReduceLogSum ReduceLogSumExp ReduceMax ReduceMean ReduceMin ReduceProd ReduceSum ReduceSumSquare
  RegexFullMatch Relu Reshape Resize ReverseSequence RoiAlign RotaryEmbedding Round STFT Scatter ScatterElements ScatterND Selu
  SequenceAt SequenceConstruct SequenceEmpty SequenceErase SequenceInsert SequenceLength Shape Shrink Sigmoid Sign
  SimplifiedLayerNormalization Sin Sinh Size Slice Softmax SoftmaxCrossEntropyLoss Softplus Softsign SpaceToDepth Split
  SplitToSequence Sqrt Squeeze StringConcat StringNormalizer StringSplit Sub Sum Swish Tan Tanh TensorScatter TfIdfVectorizer
  ThresholdedRelu Tile TopK Transpose Trilu Unique Unsqueeze Upsample Where Xor`;

/** Domain `ai.onnx.ml`: everything but CastMap, whose input is a map. ZipMap is removed before a model runs. */
const ML_OPERATORS = `
  ArrayFeatureExtractor Binarizer CategoryMapper DictVectorizer FeatureVectorizer Imputer LabelEncoder LinearClassifier LinearRegressor
  Normalizer OneHotEncoder SVMClassifier SVMRegressor Scaler TreeEnsemble TreeEnsembleClassifier TreeEnsembleRegressor ZipMap`;

/**
 * Domain `com.microsoft`: the operators that converters, and the optimisers and quantisers of ONNX Runtime, write for a processor. Left out
 * on purpose: the searches that generate text, dropouts, and EPContext, which loads compiled code. Tokenizer matches in linear time.
 */
const RUNTIME_OPERATORS = `
  Attention BiasGelu CDist CausalConvWithState DecoderMaskedMultiHeadAttention DequantizeLinear DynamicQuantizeLSTM
  DynamicQuantizeMatMul EmbedLayerNormalization ExpandDims FastGelu FusedConv FusedGemm FusedMatMul GatherBlockQuantized GatherND Gelu
  GridSample GroupQueryAttention Inverse LinearAttention MatMulBnb4 MatMulFpQ4 MatMulInteger16 MatMulIntegerToFloat MatMulNBits MoE
  MultiHeadAttention MurmurHash3 NhwcFusedConv NhwcMaxPool Pad QAttention QEmbedLayerNormalization QGemm QLinearAdd QLinearAveragePool
  QLinearConcat QLinearConv QLinearGlobalAveragePool QLinearLeakyRelu QLinearMul QLinearSigmoid QLinearSoftmax QLinearWhere QMoE
  QuantizeLinear QuickGelu Range RotaryEmbedding SkipLayerNormalization SkipSimplifiedLayerNormalization SparseAttention
  SparseToDenseMatMul Tokenizer TransposeMatMul Trilu Unique`;

const words = (text: string): string[] => text.trim().split(/\s+/);
const ALLOWED = new Set([
  ...words(TENSOR_OPERATORS),
  ...words(ML_OPERATORS).map((name) => `ai.onnx.ml.${name}`),
  // The domain com.microsoft.nchwc is left out, because its weights are laid out for one type of processor.
  ...words(RUNTIME_OPERATORS).map((name) => `com.microsoft.${name}`),
]);

/** The name of an ONNX operator in messages and in `allowOperators`, such as `Add`, `ai.onnx.ml.ZipMap`, `com.example.Thing`. */
export function operatorName(domain: string, opType: string): string {
  return domain === '' || domain === 'ai.onnx' ? opType : `${domain}.${opType}`;
}

/** True if the ONNX operator is on the list, or if the person who runs the node allowed it by name. */
export function isAllowed(name: string, extra: readonly string[]): boolean {
  return ALLOWED.has(name) || extra.includes(name);
}
