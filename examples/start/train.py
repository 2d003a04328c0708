"""Makes the model of the README. The payments are generated, so it knows nothing about real fraud.

It needs the Python package of photon-quasar, lightgbm, pandas and scikit-learn.
"""

import numpy as np
import pandas as pd
from lightgbm import LGBMClassifier

from photon_quasar import save_model

random = np.random.default_rng(1)
fraud = random.random(5000) < 0.05
history = pd.DataFrame(
    {
        "amount": random.lognormal(np.where(fraud, 5.6, 3.6), 0.9).round(2),
        # The amount divided by the customer's usual one.
        "ratio": random.lognormal(np.where(fraud, 2.0, 0.0), 0.6).round(2),
    }
)

model = LGBMClassifier(n_estimators=30, num_leaves=4, verbose=-1).fit(history, fraud)
save_model(model, "model.txt", kind="masked.card", records=history, features=history)
