/**
 * Traces of the records that calls of the API propose. This folder only reads the node, and is loaded only with the setting `traces`.
 * A record's span begins with its call. Its phases are added when it is final, from the times that the timeline has noted.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { hostname } from 'node:os';
import {
  type Attributes,
  defaultTextMapGetter,
  ROOT_CONTEXT,
  type Span,
  SpanKind,
  SpanStatusCode,
  trace,
} from '@opentelemetry/api';
import { W3CTraceContextPropagator } from '@opentelemetry/core';
import { NO_COMMIT } from '../../client/messages.ts';
import { isPqError } from '../../common/errors.ts';
import type { Log } from '../../node/log.ts';
import { Timeline } from '../../node/monitor/timeline.ts';
import { RECORD_KIND_NAME } from '../../protocol/constants.ts';
import type { ProposalId } from '../../protocol/types.ts';
import { type Decided, parseId } from '../../service/lookup.ts';
import type { NodeService } from '../../service/service.ts';
import type { TracedCall } from '../decisions.ts';
import { type Collector, openCollector } from './collector.ts';

/** Records beyond these bounds get no trace, whatever their callers have sampled. */
export const MAX_RECORDS_PER_CALL = 16;
export const MAX_RECORDS_PER_SECOND = 200;
export const MAX_FOLLOWED = 1024;
/** A span ends after this time, even if its record is not final. Milliseconds. */
export const MAX_FOLLOWED_MS = 120_000;
/** Not every end of a record has an event, for example after a snapshot. Milliseconds. */
const LOOK_EVERY_MS = 1000;
const PROPAGATOR = new W3CTraceContextPropagator();

interface Followed {
  readonly span: Span;
  readonly startMs: number;
  /** Undefined until the node has taken the record. */
  id?: ProposalId;
}

export class Traces {
  readonly #collector: Collector;
  readonly #sender = Promise.withResolvers<string>();
  readonly #now: () => number;
  readonly #followed = new Set<Followed>();
  #node: { readonly service: NodeService; readonly timeline: Timeline; readonly timer: NodeJS.Timeout } | undefined;
  #second = { number: 0, records: 0 };

  constructor(log: Log, now: () => number = Date.now) {
    this.#collector = openCollector(log, this.#sender.promise);
    this.#now = now;
  }

  /** Follows this node from now on. */
  attach(service: NodeService): void {
    clearInterval(this.#node?.timer);
    const { validator, members } = service.status();
    this.#sender.resolve(validator === null ? hostname() : members[validator]!.name);
    const timeline = new Timeline(this.#now, service.memberNames);
    this.#node = { service, timeline, timer: setInterval(() => this.#endFinal(), LOOK_EVERY_MS).unref() };
    service.recentEvents.tap = (event) => {
      timeline.note(event);
      // The archive gets the event after the reporter.
      if (this.#followed.size > 0 && (event.type === 'certified' || event.type === 'lapsed'))
        queueMicrotask(() => this.#endFinal());
    };
  }

  /** Begins the spans of a call's sampled records. Undefined if there are none. */
  begin(headers: IncomingHttpHeaders, records: readonly { readonly kind: string }[]): TracedCall | undefined {
    const startMs = this.#now();
    const number = Math.floor(startMs / 1000);
    if (number !== this.#second.number) this.#second = { number, records: 0 };
    // Our client's header comes first if the caller's HTTP library adds one too.
    const carrier = { traceparent: String(headers.traceparent).split(',')[0], tracestate: headers.tracestate };
    const parent = PROPAGATOR.extract(ROOT_CONTEXT, carrier, defaultTextMapGetter);
    const byPlace = new Map<number, Followed>();
    for (const [place, { kind }] of records.slice(0, MAX_RECORDS_PER_CALL).entries()) {
      if (this.#followed.size >= MAX_FOLLOWED || this.#second.records >= MAX_RECORDS_PER_SECOND) break;
      const span = this.#collector.tracer.startSpan('decide', { kind: SpanKind.SERVER, startTime: startMs }, parent);
      if (!span.isRecording() && parent !== ROOT_CONTEXT) break;
      if (!span.isRecording()) continue;
      // Any other text in the place of a kind could be a record's content.
      span.setAttributes({
        ...(RECORD_KIND_NAME.test(kind) && { 'pq.record.kind': kind }),
        'pq.call.records': records.length,
      });
      const followed = { span, startMs };
      byPlace.set(place, followed);
      this.#followed.add(followed);
      this.#second.records++;
    }
    if (byPlace.size === 0) return undefined;
    return {
      submitted: (results) => {
        for (const [place, followed] of byPlace) {
          const result = results[place]!;
          if (result.taken) this.#follow(followed, result.id);
          else this.#fail(followed, result.code);
        }
      },
      failed: (error) => {
        for (const each of byPlace.values()) if (!each.id) this.#fail(each, isPqError(error) ? error.code : 'INTERNAL');
        throw error;
      },
    };
  }

  async close(): Promise<void> {
    clearInterval(this.#node?.timer);
    this.#sender.resolve(hostname());
    for (const followed of this.#followed) this.#fail(followed, 'NODE_STOPPED');
    await this.#collector.close();
  }

  #follow(followed: Followed, id: string): void {
    followed.id = parseId(id);
    followed.span.setAttribute('pq.record.id', id);
    // The record may repeat a decided one, or be among the first of a large call.
    this.#endFinal([followed]);
  }

  #fail(followed: Followed, code: string): void {
    if (!this.#followed.delete(followed)) return;
    // A veto is the policy at work, and must not look like an outage.
    if (code === 'RECORD_VETOED') followed.span.setAttribute('pq.reason', code);
    else followed.span.setAttribute('error.type', code).setStatus({ code: SpanStatusCode.ERROR, message: code });
    followed.span.end(this.#now());
  }

  #endFinal(all: Iterable<Followed> = this.#followed): void {
    for (const followed of all) {
      try {
        const found = followed.id && this.#node?.service.lookup.submitted(followed.id);
        if (found?.state === 'decided' && found.isFinal) this.#end(followed, found);
        else if (this.#now() - followed.startMs > MAX_FOLLOWED_MS) this.#fail(followed, 'NOT_YET');
      } catch (error) {
        this.#fail(followed, isPqError(error) ? error.code : 'INTERNAL');
      }
    }
  }

  #end(followed: Followed, { id, decided: { decision, reason }, commit }: Decided): void {
    const { span, startMs } = followed;
    span.setAttributes({ 'pq.decision': decision, 'pq.reason': reason });
    if (commit === NO_COMMIT) return this.#fail(followed, 'LAPSED');
    if (!this.#followed.delete(followed)) return;
    const endMs = this.#now();
    const { timeline } = this.#node!;
    const committedMs = timeline.committedMs(commit);
    const sending = timeline.sendingOf(id, startMs);
    // Unknown times get no spans: an earlier call or another member has sent the record, or a snapshot has brought its decision.
    if (sending !== undefined && committedMs !== undefined) {
      const votes = sending.votes.filter(({ atMs }) => atMs <= committedMs);
      const votedMs = votes.at(-1)?.atMs ?? sending.atMs;
      const missing = sending.members.filter((name) => !votes.some(({ member }) => member === name));
      this.#child(span, 'photon', startMs, sending.atMs);
      const summary = { 'pq.votes.last': votes.at(-1)?.member, 'pq.votes.missing': missing.join(', ') || undefined };
      const wave = this.#child(span, 'wave', sending.atMs, votedMs, summary);
      for (const { member, atMs, verdict } of votes)
        this.#child(wave, `vote ${member}`, sending.atMs, atMs, { 'pq.member': member, 'pq.verdict': verdict });
      this.#child(span, 'prism', votedMs, committedMs);
      this.#child(span, 'focus', committedMs, committedMs);
      this.#child(span, 'horizon', committedMs, endMs);
    }
    span.end(endMs);
  }

  #child(parent: Span, name: string, startTime: number, endMs: number, attributes: Attributes = {}): Span {
    const span = this.#collector.tracer.startSpan(name, { startTime, attributes }, trace.setSpan(ROOT_CONTEXT, parent));
    span.end(endMs);
    return span;
  }
}
