"""Trains LightGBM on 25 to 31 July, and tests on 8 to 14 August 2018, without cards that are known to be stolen by then.

Reads training.csv. For the plain kind, it also reads own0.csv to own3.csv with the windows of each bank alone.
Writes model.txt, its card, and test.csv.
"""
import json

import lightgbm as lgb
import numpy as np
import pandas as pd
from sklearn.metrics import average_precision_score

with open('windows.json') as windows:
    kind = json.load(windows)['kind']
shared = pd.read_csv('training.csv', parse_dates=['time'])
day = shared.time.dt.normalize()
train = day.between('2018-07-25', '2018-07-31').values
stolen = day[(shared.fraud == 1) & (day >= '2018-07-25')].groupby(shared.customer).min()
is_known = shared.customer.map(stolen) < day - pd.Timedelta(days=7)
test = (day.between('2018-08-08', '2018-08-14') & ~is_known).values
bad = shared.fraud.values
fields = ['amount'] + [name for name in shared.columns if name.startswith(('customer_', 'terminal_', 'ratio'))]
tables = {'record': shared[['amount']]}
if kind == 'card':
    tables['own'] = pd.concat(pd.read_csv(f'own{bank}.csv') for bank in range(4)).set_index('ref').loc[shared.ref, fields]
tables['shared'] = shared[fields]

figures = {}
for name, table in tables.items():
    model = lgb.LGBMClassifier(n_estimators=150, learning_rate=0.05, num_leaves=15, min_child_samples=40,
                               reg_lambda=5, n_jobs=1, verbose=-1).fit(table[train], bad[train])
    p = model.predict_proba(table[test])[:, 1]
    threshold = np.quantile(p[bad[test] == 0], 0.99)
    figures[name] = {'precision': average_precision_score(bad[test], p), 'caught': (p[bad[test] == 1] > threshold).mean()}

model.booster_.save_model('model.txt')
# Many records have equal scores, so the threshold lies between two of them.
threshold = (threshold + p[p > threshold].min()) / 2
with open('model.txt.json', 'w') as card:
    json.dump({'kind': kind, 'thresholds': {'approveBelow': threshold, 'rejectAbove': threshold}}, card)
shared.loc[test, ['ref', 'fraud']].to_csv('test.csv', index=False)
print(json.dumps(figures))
