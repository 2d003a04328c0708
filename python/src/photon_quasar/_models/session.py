"""Opens a graph in ONNX Runtime."""

import mmap
import sys
from pathlib import Path
from typing import Any

# A validator's locale, as in vectorizers.ts. Many servers lack the runtime's default, en_US.UTF-8.
LOCALE = "C.UTF-8"
NORMALIZER = "StringNormalizer"


def open_session(graph: bytes | Path, options: Any) -> Any:
    """Raises `ImportError`, and the errors of the runtime."""
    import onnxruntime

    options.log_severity_level = 4
    if sys.platform == "linux" and mentions(graph, NORMALIZER.encode()):
        graph = _with_locale(graph)
    source = str(graph) if isinstance(graph, Path) else graph
    return onnxruntime.InferenceSession(source, options, providers=["CPUExecutionProvider"])


def mentions(graph: bytes | Path, *names: bytes) -> bool:
    """A graph has the names of its operators as text, so it need not be parsed."""
    if isinstance(graph, bytes):
        return any(name in graph for name in names)
    with graph.open("rb") as file, mmap.mmap(file.fileno(), 0, access=mmap.ACCESS_READ) as content:
        return any(content.find(name) >= 0 for name in names)


def _with_locale(graph: bytes | Path) -> bytes | Path:
    try:
        import onnx
    except ImportError:
        # The default may exist. If it does not, the runtime's error names it.
        return graph
    proto = onnx.load(graph) if isinstance(graph, Path) else onnx.load_from_string(graph)
    for node in proto.graph.node:
        if node.op_type == NORMALIZER:
            others = [each for each in node.attribute if each.name != "locale"]
            del node.attribute[:]
            node.attribute.extend([*others, onnx.helper.make_attribute("locale", LOCALE)])
    return bytes(proto.SerializeToString())
