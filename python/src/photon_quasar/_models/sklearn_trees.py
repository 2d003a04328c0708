"""Writes the trees of scikit-learn as ONNX. skl2onnx loses their gaps, categories and float64 thresholds."""

from typing import Any

import numpy as np
import pandas as pd

FORESTS = ("DecisionTreeClassifier", "RandomForestClassifier", "ExtraTreesClassifier")
HISTOGRAMS = "HistGradientBoostingClassifier"


def trees_as_onnx(model: Any, opsets: dict[str, int]) -> Any:
    """None for another type of model."""
    from onnx import TensorProto, helper, numpy_helper

    is_boosted = type(model).__name__ == HISTOGRAMS
    if not is_boosted and not any(base.__name__ in FORESTS for base in type(model).__mro__):
        return None
    if is_boosted:
        trees = [_boosted_tree(predictor) for (predictor,) in model._predictors]
    else:
        trees = [_forest_tree(each.tree_) for each in getattr(model, "estimators_", [model])]
    nodes = pd.concat(trees, keys=range(len(trees)), names=["treeids", "nodeids"]).reset_index()
    leaves = nodes[nodes.modes == "LEAF"]
    ensemble = helper.make_node(
        "TreeEnsembleRegressor",
        ["features"],
        ["sum"],
        domain="ai.onnx.ml",
        n_targets=1,
        aggregate_function="SUM" if is_boosted else "AVERAGE",
        base_values=[model._baseline_prediction.item() if is_boosted else 0.0],
        nodes_values_as_tensor=numpy_helper.from_array(nodes.threshold.to_numpy()),
        target_treeids=leaves.treeids.tolist(),
        target_nodeids=leaves.nodeids.tolist(),
        target_ids=[0] * len(leaves),
        target_weights=leaves.weight.tolist(),
        **{f"nodes_{name}": nodes[name].tolist() for name in nodes.columns.drop(["threshold", "weight"])},
    )
    steps = [
        ensemble,
        helper.make_node("Sigmoid" if is_boosted else "Identity", ["sum"], ["second"]),
        helper.make_node("Sub", ["one", "second"], ["first"]),
        helper.make_node("Concat", ["first", "second"], ["probabilities"], axis=1),
    ]
    precision = TensorProto.DOUBLE if is_boosted else TensorProto.FLOAT
    inputs = [helper.make_tensor_value_info("features", precision, [None, model.n_features_in_])]
    outputs = [helper.make_tensor_value_info("probabilities", TensorProto.FLOAT, [None, 2])]
    graph = helper.make_graph(steps, "model", inputs, outputs, [numpy_helper.from_array(np.ones(1, np.float32), "one")])
    return helper.make_model(graph, ir_version=8, opset_imports=[helper.make_opsetid(*each) for each in opsets.items()])


def _forest_tree(tree: Any) -> pd.DataFrame:
    # These trees compare a float32 with a float64, which is the same as with the next float32 below.
    nearest = tree.threshold.astype(np.float32)
    return pd.DataFrame(
        {
            "modes": np.where(tree.children_left < 0, "LEAF", "BRANCH_LEQ"),
            "featureids": tree.feature.clip(0),
            "threshold": np.where(nearest > tree.threshold, np.nextafter(nearest, np.float32(-np.inf)), nearest),
            "truenodeids": tree.children_left.clip(0),
            "falsenodeids": tree.children_right.clip(0),
            "missing_value_tracks_true": tree.missing_go_to_left != 0,
            "weight": tree.value[:, 0, 1] / tree.value[:, 0].sum(axis=1),
        }
    ).astype({"missing_value_tracks_true": int})


def _boosted_tree(predictor: Any) -> pd.DataFrame:
    rows = [
        {
            "modes": "LEAF" if node["is_leaf"] else "BRANCH_LEQ",
            "featureids": int(node["feature_idx"]),
            "threshold": node["num_threshold"],
            "truenodeids": int(node["left"]),
            "falsenodeids": int(node["right"]),
            "missing_value_tracks_true": int(node["missing_go_to_left"]),
            "weight": node["value"],
        }
        for node in predictor.nodes
    ]
    for place in np.flatnonzero(predictor.nodes["is_categorical"]):
        # A set of categories becomes a chain of tests.
        bits = predictor.raw_left_cat_bitsets[predictor.nodes["bitset_idx"][place]]
        codes = np.flatnonzero(np.unpackbits(bits.view(np.uint8), bitorder="little")).tolist() or [-1]
        rows[place] |= {"modes": "BRANCH_EQ", "threshold": float(codes[0])}
        for code in codes[1:]:
            rows.append(rows[place] | {"threshold": float(code)})
            rows[place]["falsenodeids"] = len(rows) - 1
    return pd.DataFrame(rows)
