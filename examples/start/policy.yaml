schemas: {masked.card: home:card.schema.json}
masks:
  masked.card: {open: [amount, ratio], shared: [terminal]}
lists: {sanctioned: [Mallory]}
rules:
  masked.card:
    - {when: customer in sanctioned, verdict: veto}
    - {when: amount > 5000, verdict: reject}
