schemas: {card: home:card.schema.json}
windows: [home:windows.json]
rules:
  card:
    - {name: too-many-tries, when: tries > 3, verdict: veto}
    - {name: first-payment, when: spent == 0 && amount > 800, verdict: veto}
    - {otherwise: approve}
