/** Every line that `SaveModelToString` of LightGBM 2.1 to 4.7 writes. Any other line might change the scores. */
import { MAX_TREE_COLUMNS } from '../limits.ts';
import { damaged, unknownPart, unsupported } from './ensemble.ts';

export type Section = ReadonlyMap<string, string>;

const words = (text: string): ReadonlySet<string> => new Set(text.trim().split(/\s+/));

/** Only training reads `label_index` and `monotone_constraints`. */
const HEADER = words(`
  tree version num_class num_tree_per_iteration max_feature_idx objective average_output feature_names feature_infos
  tree_sizes label_index monotone_constraints`);
/** The last row is about training: `leaf_value` already includes `shrinkage`. */
const TREE = words(`
  Tree num_leaves num_cat split_feature threshold decision_type left_child right_child leaf_value leaf_count
  internal_count cat_boundaries cat_threshold is_linear
  split_gain leaf_weight internal_value internal_weight shrinkage`);
/** The options of training. A file does not name its release, so a new option is the only sign of a newer one. */
const PARAMETERS = words(`
  alpha auc_mu_weights bagging_by_query bagging_fraction bagging_freq bagging_seed bin_construct_sample_cnt
  boost_from_average boosting cat_l2 cat_smooth categorical_feature cegb_penalty_feature_coupled
  cegb_penalty_feature_lazy cegb_penalty_split cegb_tradeoff convert_model convert_model_language data
  data_random_seed data_sample_strategy deterministic device_type drop_rate drop_seed early_stopping_min_delta
  early_stopping_round enable_bundle enable_load_from_binary_file eval_at extra_seed extra_trees fair_c
  feature_contri feature_fraction feature_fraction_bynode feature_fraction_seed feature_pre_filter first_metric_only
  force_col_wise force_row_wise forcedbins_filename forcedsplits_filename gpu_device_id gpu_device_id_list
  gpu_platform_id gpu_use_dp group_column header histogram_pool_size ignore_column initscore_filename input_model
  interaction_constraints is_enable_sparse is_provide_training_metric is_unbalance label_column label_gain lambda_l1
  lambda_l2 lambdamart_norm lambdarank_norm lambdarank_position_bias_regularization lambdarank_truncation_level
  learning_rate linear_lambda linear_tree local_listen_port machine_list_filename machines max_bin max_bin_by_feature
  max_cat_threshold max_cat_to_onehot max_conflict_rate max_delta_step max_depth max_drop max_position metric
  metric_freq min_data_in_bin min_data_in_leaf min_data_per_group min_gain_to_split min_sum_hessian_in_leaf
  monotone_constraints monotone_constraints_method monotone_penalty multi_error_top_k neg_bagging_fraction num_class
  num_gpu num_grad_quant_bins num_iteration_predict num_iterations num_leaves num_machines num_threads objective
  objective_seed other_rate output_model output_result parser_config_file path_smooth poisson_max_delta_step
  pos_bagging_fraction pre_partition precise_float_parser pred_early_stop pred_early_stop_freq pred_early_stop_margin
  predict_contrib predict_leaf_index predict_raw_score quant_train_renew_leaf refit_decay_rate reg_sqrt save_binary
  saved_feature_importance_type scale_pos_weight seed sigmoid skip_drop snapshot_freq sparse_threshold
  stochastic_rounding time_out top_k top_rate tree_learner tweedie_variance_power two_round uniform_drop use_missing
  use_quantized_grad valid valid_data_initscores verbosity weight_column xgboost_dart_mode zero_as_missing`);
/** Lines that frame the parts after the trees. */
const FRAME = /^(?:end of trees|feature[_ ]importances:|parameters:|end of parameters|pandas_categorical:.*)$/s;
/** One line for each column's importance, and for each option. */
const MAX_LINES = 2 * MAX_TREE_COLUMNS;

/** The header, and then each tree. Throws `MODEL_TREES_UNSUPPORTED`, `MODEL_TREES_DAMAGED`. */
export function* sectionsOf(text: string): Generator<Section, undefined> {
  for (let from = 0; from >= 0;) {
    const next = text.indexOf('\nTree=', from + 1);
    const section = new Map<string, string>();
    for (const line of linesOf(text.slice(from, next < 0 ? undefined : next))) {
      const name = line.split('=', 1)[0]!;
      if (line === 'is_linear=1') throw unsupported('has linear trees', 'train it without linear_tree');
      if (!(from === 0 ? HEADER : TREE).has(name)) throw unknownPart('LightGBM', 'line', name);
      if (/^(?:is_linear=(?!0$)|average_output=)/.test(line)) throw unknownPart('LightGBM', 'value', line);
      if (section.has(name)) throw damaged(`it repeats the line ${name}`);
      section.set(name, line.slice(name.length + 1).trim());
    }
    yield section;
    from = next;
  }
}

/** Checks the lines after the trees, and returns the unknown options. Throws like {@link sectionsOf}. */
export function checkTail(tail: string): string[] {
  let part = '';
  return linesOf(tail).flatMap((line) => {
    if (FRAME.test(line)) part = line;
    if (line === part || (part.startsWith('feature') && /=\d+$/.test(line))) return [];
    if (line === 'parser:') throw unsupported('has its own parser of rows', 'train it without parser_config_file');
    const option = /^\[(\w{1,64}):/.exec(line)?.[1];
    if (option === undefined) throw unknownPart('LightGBM', 'line', line);
    return PARAMETERS.has(option) ? [] : [option];
  });
}

function linesOf(text: string): string[] {
  const lines = text.split('\n', MAX_LINES);
  if (lines.length === MAX_LINES) throw damaged('it has more lines than any model');
  return lines.map((line) => line.trim()).filter((line) => line !== '');
}
