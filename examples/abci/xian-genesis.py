"""Prints a genesis file for Xian, with a small currency. Usage: python xian-genesis.py CHAIN_ID OWNER"""

import json
import secrets
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from xian.genesis_builder import build_genesis_block
from xian_runtime_types.encoding import encode

CURRENCY = """
balances = Hash(default_value=0)

@construct
def mint(owner: str):
    balances[owner] = 100

@export
def transfer(amount: int, to: str):
    assert amount > 0 and amount <= balances[ctx.caller], "no funds"
    balances[ctx.caller] -= amount
    balances[to] += amount
"""

chain_id, owner = sys.argv[1:]
bundle = {"extension": ".py", "contracts": [{"name": "currency", "constructor_args": {"owner": owner}}]}
with TemporaryDirectory() as folder:
    Path(folder, "currency.py").write_text(CURRENCY)
    Path(folder, "contracts_test.json").write_text(json.dumps(bundle))
    block = build_genesis_block(founder_private_key=secrets.token_hex(32), network="test", contracts_dir=Path(folder))
print(encode({"chain_id": chain_id, "abci_genesis": block}))
