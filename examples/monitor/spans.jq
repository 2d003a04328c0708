# Prints the spans of a trace from Jaeger's API, phase by phase.
["decide", "photon", "wave", "vote", "prism", "focus", "horizon"] as $order
| [.result.resourceSpans[].scopeSpans[].spans[]]
| sort_by((.name | split(" ")[0]) as $phase | [($order | index($phase)), .name])[]
| ["\(.name): \(((.endTimeUnixNano | tonumber) - (.startTimeUnixNano | tonumber)) / 1e6 | round) ms"]
  + [.attributes // [] | sort_by(.key)[] | select(.key | test("^pq.(decision|votes)")) | "\(.key)=\(.value.stringValue)"]
| join(", ")
