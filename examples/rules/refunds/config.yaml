# A card may spend 1000 in a calendar day. A refund, or the end of a hold, is a release.
schemas: {card: home:card.schema.json}
limits:
  card:
    - name: daily
      by: card
      sum: amount
      max: 1000
      per: day
      zone: Europe/Berlin
      refunds: {when: type == 'release', paid: paid}
# The limit does not match a release to one payment. These windows and this rule do.
windows: [home:windows.json]
rules:
  card:
    - name: release
      when: type == 'release' && amount > charged - returned
      verdict: veto
      reason: The release exceeds the rest of its payment.
    - otherwise: approve
tests: {card: home:tests.csv}
