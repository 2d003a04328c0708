schemas: {masked.card: home:card.schema.json}
masks:
  masked.card: {open: [amount, ratio], shared: [terminal]}
lists: {frozen: {entries: [C-4711], holds: ids}}
rules:
  masked.card:
    - {when: customer in frozen, verdict: veto}
    - {when: amount > 5000, verdict: reject}
