import { LABELS_CLIENT } from '../../../qzmq/shares.ts';
import type { FeatureHost } from '../../core.ts';
import type { Feature } from '../../feature.ts';
import type { Labeller } from './labeller.ts';
import { LabelPublisher } from './publisher.ts';

export function createPublisher(core: FeatureHost): LabelPublisher {
  const { kernels, identity, store, clock } = core.parts;
  return new LabelPublisher({
    kernels,
    store,
    clock,
    consensus: core.consensus,
    channel: core.sessions.channel,
    rules: core.application.rules ?? {},
    archive: core.archivist.reader,
    sign: (message, context) => identity.signing.sign(message, context),
    submit: (proposals) => core.submit(proposals, LABELS_CLIENT),
    isPending: (id) => core.isPending(id),
  });
}

export function labelsFeature(labeller: Labeller): Feature {
  return {
    open: () => labeller.book.open(),
    recovered(from) {
      if (from === 'store') labeller.start();
    },
    closesBefore: 'agent',
    close: () => labeller.close(),
  };
}
