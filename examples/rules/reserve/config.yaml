# A card may spend 1000 within a day, and a payment that waits for a review keeps its room.
schemas: {card: home:card.schema.json}
windows: [home:windows.json]
tests: {card: home:tests.csv}
review: {card: {}}
# A payment that was rejected and then approved stays in refused, so the usual limit is needed too.
limits:
  card: [{name: daily, by: card, sum: amount, max: 1000, over: 1d}]
rules:
  card:
    # The window tried includes the payment itself.
    - name: reserved
      when: tried - refused > 1000
      verdict: veto
      reason: The payment exceeds the daily limit, together with the open cases.
    - {name: abroad, when: country != 'DE', verdict: review}
    - {name: blocked, when: country == 'XX', verdict: reject}
    - otherwise: approve
