# A block shows only direct calls. These rules do not see a transfer that a contract makes, such as in a swap.
lists:
  sanctioned: {file: home:sanctioned.txt, holds: ids}
rules:
  block:
    - name: sender
      when: transactions.exists(t, t.from in sanctioned)
      verdict: reject
      reason: A sender is sanctioned.
    # The creation of a contract has no payee.
    - name: payee
      when: transactions.exists(t, has(t.to) && t.to in sanctioned)
      verdict: reject
      reason: A payee is sanctioned.
    # transfer(to, …), and the forms of transferFrom(from, to, …) in ERC-20, ERC-721 and ERC-1155.
    # The EVM reads zeros behind the end of a short input, and so do these rules.
    - name: token-first-account
      when: >-
        transactions.exists(t,
          t.input.matches("(?i)^0x(a9059cbb|23b872dd|42842e0e|b88d4fde|f242432a|2eb2c2d6)") && size(t.input) > 34 &&
          "0x" + (t.input + "0000000000000000000000000000000000000000").substring(34, 74) in sanctioned)
      verdict: reject
      reason: A token transfer names a sanctioned account.
    - name: token-second-account
      when: >-
        transactions.exists(t,
          t.input.matches("(?i)^0x(23b872dd|42842e0e|b88d4fde|f242432a|2eb2c2d6)") && size(t.input) > 98 &&
          "0x" + (t.input + "0000000000000000000000000000000000000000").substring(98, 138) in sanctioned)
      verdict: reject
      reason: A token transfer names a sanctioned account.
    - otherwise: approve
