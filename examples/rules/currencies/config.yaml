# A card may spend 1000 euros within a day, in any listed currency. The invented rates are in windows.json.
schemas: {card: home:card.schema.json}
windows: [home:windows.json]
tests: {card: home:tests.csv}
rules:
  card:
    - name: limit
      when: spent + eur > 1000
      verdict: veto
      reason: The payment exceeds the daily limit.
    - otherwise: approve
