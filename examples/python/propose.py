"""Submits a record and prints the certified decision. Needs: pip install requests"""
import requests

record = {"kind": "order", "data": {"amount": 50, "origin": "wikipedia.org"}}
answer = requests.post("http://localhost:8101/pq.v1.Decisions/Propose", json={"record": record, "wait": "10s"})
answer.raise_for_status()
outcome = answer.json()
print(outcome["decision"], outcome["act"])
