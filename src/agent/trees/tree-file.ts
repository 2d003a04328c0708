/** Reads the file of either library. */
import { isPqError, PqError } from '../../common/errors.ts';
import { decodeText } from '../../common/text.ts';
import { unsupported } from './ensemble.ts';
import { formOf } from './forms.ts';
import { readLightGbm } from './lightgbm.ts';
import type { TrainedTrees, UseTrees } from './trained.ts';
import { readXgboost } from './xgboost.ts';

const SAVE =
  'write the file with save_model("model.txt") of a LightGBM booster, or save_model("model.json") of XGBoost';

/** Throws `MODEL_TREES_DAMAGED`, `MODEL_TREES_UNSUPPORTED`, `MODEL_TOO_BIG` and `FILE_TEXT`, with the file's name. */
export function readTrees(bytes: Uint8Array, file: string, useTrees?: UseTrees): TrainedTrees {
  try {
    const form = formOf(bytes);
    if (form === 'lightgbm') return readLightGbm(decodeText(bytes, file));
    if (form === 'xgboost' || form === 'ubjson') return readXgboost(bytes, file, form === 'ubjson', useTrees);
    if (form === 'packed')
      throw unsupported(
        'is a compressed file, such as a pickle of joblib',
        `${SAVE}. Export other models to ONNX, and do not compress the file`,
      );
    throw unsupported(form === 'dump' ? 'is a dump for people' : 'is a pickle or has another unknown format', SAVE);
  } catch (error) {
    if (!isPqError(error) || error.message.includes(file)) throw error;
    throw new PqError(error.code, `${file}: ${error.message}`, { ...error.data, file }, error);
  }
}
