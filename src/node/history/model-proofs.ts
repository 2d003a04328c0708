import { BoundedMap } from '../../common/bounded-map.ts';
import { MAX_CERTIFICATE_COMMITS } from '../../protocol/constants.ts';
import type { ModelProof } from '../../protocol/proofs/model-proof.ts';
import type { NodeApplication } from '../drive/application.ts';
import type { Certificates } from './certificates.ts';

/** Commits whose models can be proven. Certificates come a few commits later. */
const MAX_REMEMBERED_COMMITS = 2 * MAX_CERTIFICATE_COMMITS;

type Remembered = Omit<ModelProof, 'certificate'>;

/** Proofs of the shared models. When a commit is certified, the models have already changed again. So their recent states are remembered. */
export class ModelProofs {
  readonly #certificates: Pick<Certificates, 'of' | 'newestIndex'>;
  readonly #commits = new BoundedMap<number, readonly Remembered[]>(MAX_REMEMBERED_COMMITS);
  #newest = 0;

  constructor(certificates: Pick<Certificates, 'of' | 'newestIndex'>) {
    this.#certificates = certificates;
  }

  /** Remembers the state of the models after commit `index`, which is their state now. */
  executed(index: number, application: Pick<NodeApplication, 'sharedModels' | 'modelRoots'>): void {
    const models = application.sharedModels();
    if (models.length === 0) return;
    this.#newest = index;
    const roots = application.modelRoots();
    const remembered = models.map((model) => ({
      name: model.spec.name,
      roots,
      parts: model.digests(),
      inForce: model.inForce.state,
      head: model.head.state,
    }));
    this.#commits.set(index, remembered);
  }

  /**
   * The proof of a model's state after commit `index`; 0: after the newest certified commit. `name`: empty for the first model. Undefined
   * if there is no proof (yet).
   */
  proof(name: string, index = 0): ModelProof | undefined {
    const at = index === 0 ? Math.min(this.#newest, this.#certificates.newestIndex) : index;
    const models = this.#commits.get(at);
    const model = name === '' ? models?.[0] : models?.find((each) => each.name === name);
    const certificate = model && this.#certificates.of(at);
    return model && certificate && { certificate, ...model };
  }
}
