# A card may spend 1000 in a calendar day. A refund, or the end of a hold, is a release.
schemas: {card: home:card.schema.json}
windows: [home:windows.json]
tests: {card: home:tests.csv}
rules:
  card:
    - name: limit
      when: type == 'pay' && spent - released + amount > 1000
      verdict: veto
      reason: The payment exceeds the daily limit.
    - name: release
      when: type == 'release' && amount > charged - returned
      verdict: veto
      reason: The release exceeds the rest of its payment.
    - otherwise: approve
