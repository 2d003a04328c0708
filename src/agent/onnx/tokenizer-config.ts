/** In Python, some entries of `tokenizer_config.json` override those of `tokenizer.json`. */
import { isJsonObject } from '../../common/json.ts';

type Entries = Record<string, unknown>;

/** These classes of `transformers` also apply their defaults. */
const BERT_CLASSES = /^(?:(?:Conv|Distil|Mobile|Squeeze)?Bert|Electra|MPNet)Tokenizer(?:Fast)?$/;
const BERT_DEFAULTS = { do_lower_case: true, strip_accents: null, tokenize_chinese_chars: true };

/** The parts of `tokenizer.json` that the config changes. */
export function overriddenParts(file: Entries, config: Entries): Entries {
  const name = String(config.tokenizer_class);
  const bert: Entries =
    name === 'PreTrainedTokenizerFast' ? {} : { ...(BERT_CLASSES.test(name) && BERT_DEFAULTS), ...config };
  const overrides = [
    ['normalizer', 'lowercase', bert.do_lower_case],
    ['normalizer', 'strip_accents', bert.strip_accents],
    ['normalizer', 'handle_chinese_chars', bert.tokenize_chinese_chars],
    ['pre_tokenizer', 'add_prefix_space', config.add_prefix_space ?? undefined],
    ['truncation', 'direction', config.truncation_side],
    ['padding', 'direction', config.padding_side],
  ] as const;
  const parts: Entries = {};
  for (const [place, entry, value] of overrides) {
    const part = parts[place] ?? file[place];
    // Python drops the old entry add_prefix_space of a Metaspace before it compares.
    if (value === undefined || !isJsonObject(part) || !(entry in part) || part.type === 'Metaspace') continue;
    if (String(part[entry]).toLowerCase() !== String(value)) parts[place] = { ...part, [entry]: value };
  }
  return parts;
}
