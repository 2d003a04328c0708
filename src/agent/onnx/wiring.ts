/** How the nodes of an ONNX graph are connected: which node makes a tensor, which nodes read it, and the values of constants. */
import { type AttributeProto, type GraphProto, type NodeProto, type TensorProto, TensorProto_DataType } from 'onnx-buf';
import { operatorName } from './operators.ts';

/** Operators that change the shape or the type of their first input, or select from it. Its numbers keep their meaning. */
const SHAPE_ONLY = new Set([
  'Identity',
  'Cast',
  'Reshape',
  'Squeeze',
  'Unsqueeze',
  'Flatten',
  'Slice',
  'Gather',
  'ai.onnx.ml.ZipMap',
  // Turns probabilities into probabilities.
  'ai.onnx.ml.Normalizer',
]);

/** Longest constant that is read as a list of classes or of columns. */
const MAX_LIST = 65_536;

const utf8 = new TextDecoder();

export const operatorOf = ({ domain, opType }: NodeProto): string => operatorName(domain, opType);

export const attributeOf = (node: NodeProto, name: string): AttributeProto | undefined =>
  node.attribute.find((attribute) => attribute.name === name);

/** A text attribute; empty if the node does not have it. */
export const textOf = (node: NodeProto, name: string): string => utf8.decode(attributeOf(node, name)?.s);

/** An attribute that is a list of texts; empty if the node does not have it. */
export const textsOf = (node: NodeProto, name: string): string[] =>
  attributeOf(node, name)?.strings.map((text) => utf8.decode(text)) ?? [];

export const subgraphsOf = (node: NodeProto): GraphProto[] =>
  node.attribute.flatMap(({ g, graphs }) => graphs.concat(g ?? []));

/** The nodes of a graph and of all its subgraphs. */
export function allNodesOf(graph: GraphProto): NodeProto[] {
  const nodes = [...graph.node];
  // The loop also visits the entries that are added while it runs.
  for (const node of nodes) for (const inner of subgraphsOf(node)) nodes.push(...inner.node);
  return nodes;
}

/** An index of a graph, as it was when the index was made. */
export class Wiring {
  readonly graph: GraphProto;
  readonly #makers = new Map<string, NodeProto>();
  readonly #readers = new Map<string, NodeProto[]>();
  readonly #constants: Map<string, TensorProto>;

  constructor(graph: GraphProto) {
    this.graph = graph;
    this.#constants = new Map(graph.initializer.map((tensor) => [tensor.name, tensor]));
    for (const node of graph.node) {
      for (const name of node.output) this.#makers.set(name, node);
      for (const name of new Set(node.input)) {
        this.#readers.getOrInsert(name, []).push(node);
      }
    }
  }

  /** True if a node has a graph of its own. Such a graph can read any tensor, and the index does not show it. */
  get hasSubgraphs(): boolean {
    return this.graph.node.some((node) => subgraphsOf(node).length > 0);
  }

  makerOf(tensor: string | undefined): NodeProto | undefined {
    return this.#makers.get(tensor ?? '');
  }

  readersOf(tensor: string | undefined): readonly NodeProto[] {
    return this.#readers.get(tensor ?? '') ?? [];
  }

  constantOf(tensor: string | undefined): TensorProto | undefined {
    return this.#constants.get(tensor ?? '');
  }

  /** The nodes that depend on these tensors. `passes`: true for the nodes behind which the search goes on. */
  nodesAfter(tensors: readonly (string | undefined)[], passes: (node: NodeProto) => boolean = () => true): NodeProto[] {
    // A set is walked in the order of insertion, and entries that are added on the way are walked too.
    const nodes = new Set(tensors.flatMap((tensor) => this.readersOf(tensor)));
    for (const node of nodes) {
      if (passes(node)) for (const next of node.output.flatMap((name) => this.readersOf(name))) nodes.add(next);
    }
    return [...nodes];
  }

  /** The nodes that a tensor comes from, last one first: those that only change shape or type, then the one that computes it. */
  pathTo(tensor: string | undefined): NodeProto[] {
    // A set, because a damaged file can have a cycle.
    const path = new Set<NodeProto>();
    for (let node = this.makerOf(tensor); node !== undefined && !path.has(node); node = this.makerOf(node.input[0])) {
      path.add(node);
      if (!SHAPE_ONLY.has(operatorOf(node))) break;
    }
    return [...path];
  }

  /** The node that computes a tensor; undefined if the tensor is an input or a constant in another shape. */
  sourceOf(tensor: string | undefined): NodeProto | undefined {
    const node = this.pathTo(tensor).at(-1);
    return node === undefined || SHAPE_ONLY.has(operatorOf(node)) ? undefined : node;
  }

  /** The integers or texts of a constant, as texts. Empty for any other tensor. */
  listOf(tensor: string | undefined): string[] {
    const constant = this.constantOf(tensor);
    if (constant === undefined) return [];
    const { dataType, stringData, int32Data, int64Data, rawData } = constant;
    if (stringData.length > 0) return stringData.map((text) => utf8.decode(text));
    if (int64Data.length + int32Data.length > 0) return [...int64Data, ...int32Data].map(String);
    const isLong = dataType === TensorProto_DataType.INT64;
    const length = Math.floor(rawData.length / (isLong ? 8 : 4));
    if ((!isLong && dataType !== TensorProto_DataType.INT32) || length > MAX_LIST) return [];
    const view = new DataView(rawData.buffer, rawData.byteOffset, rawData.byteLength);
    return Array.from({ length }, (_, i) =>
      String(isLong ? view.getBigInt64(8 * i, true) : view.getInt32(4 * i, true)),
    );
  }
}
