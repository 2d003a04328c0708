import random

import rfc8785

from photon_quasar._records import canonical


def test_the_quick_text_of_a_record_equals_rfc_8785():
    chance = random.Random(1)
    texts = ["", "a", "Z", "ü", "\uffee", "😀", "\x00\x1f\x7f\b\u2028", '"/\\', "1.0,"]
    for _ in range(5000):
        number = round(chance.uniform(-9, 9), chance.randrange(17)) * 10.0 ** chance.randint(-9, 23)
        value = chance.choice([number, [number], -0.0, 7, True, None, chance.choice(texts)])
        record = {"data": dict.fromkeys(chance.sample(texts, 2), value)}
        assert canonical(record) == rfc8785.dumps(record)
