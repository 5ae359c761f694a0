import type { Time } from '../../base/io/index.ts'
import { QuorateError } from '../../base/util/index.ts'
import { stateNames } from '../job-reports/index.ts'
import { listRequest, namesMax, numberOf } from './query-values.ts'
import { removeLetter, removeLetters, setPaused } from './queue-changes.ts'
import type { QueueRights, Removal } from './queue-data.ts'
import { type QueueVisit, readJob, readQueue, readQueues } from './queue-reader.ts'
import type { Proof } from './redis-routes.ts'
import type { NamesReport } from './topic-data.ts'

export interface QueueSource {
  readonly time: Pick<Time, 'wallMs'>
  /** Returns which changes the page offers. The job service decides about each change. `host` is the visitor's IP address. */
  rightsOf(proof: Proof, host: string, queue: string): QueueRights
}

type Route = (visit: QueueVisit, query: URLSearchParams) => Promise<unknown>

/** Limits the running requests of all consoles at this node, because each may hold the counts of all queues in memory. */
const runningCountMax = 16

const queueOf = (query: URLSearchParams): string => query.get('queue') ?? ''

const routes: ReadonlyMap<string, Route> = new Map<string, Route>([
  ['/page/queues', (visit, query) => readQueues(visit, listRequest(query, namesMax))],
  [
    '/page/queues/names',
    async (visit, query): Promise<NamesReport> => {
      const { queues, total } = await readQueues(visit, listRequest(query, namesMax))
      return { names: queues.map(({ name }) => name), total }
    },
  ],
  [
    '/page/queue',
    (visit, query) =>
      readQueue(visit, {
        queue: queueOf(query),
        state: stateNames.find((state) => state === query.get('list')) ?? 'waiting',
        after: query.get('after') ?? '',
        firstSchedule: numberOf(query, 'schedule') ?? 0,
      }),
  ],
  [
    '/page/queue/job',
    (visit, query) =>
      readJob(visit, {
        queue: queueOf(query),
        id: query.get('job') ?? '',
        number: numberOf(query, 'number') ?? 0,
        step: query.get('step') ?? undefined,
        firstChild: numberOf(query, 'child') ?? 0,
      }),
  ],
  ['/page/queue/pause', (visit, query) => setPaused(visit, queueOf(query), true)],
  ['/page/queue/resume', (visit, query) => setPaused(visit, queueOf(query), false)],
  ['/page/queue/retry', removalRoute('retry')],
  ['/page/queue/delete', removalRoute('delete')],
])

/** The routes of job queues. They call quorate.Jobs like any client, so they also work at a data node. */
export class QueueRoutes {
  readonly #source: QueueSource
  #runningCount = 0

  constructor(source: QueueSource) {
    this.#source = source
  }

  has(path: string): boolean {
    return routes.has(path)
  }

  /** Resolves with a type of queue-data. Errors: `overloaded`, `invalid-argument`, and those of quorate.Jobs. */
  async serve(
    { pathname, searchParams }: URL,
    { calls, proof, host }: Pick<QueueVisit, 'calls'> & { readonly proof: Proof; readonly host: string },
  ): Promise<unknown> {
    if (this.#runningCount >= runningCountMax)
      throw new QuorateError('overloaded', 'Too many consoles read job queues at this node. Try again.')
    const { time, rightsOf } = this.#source
    const visit = {
      calls,
      rightsIn: (queue: string) => rightsOf(proof, host, queue),
      wallMs: () => time.wallMs(),
    }
    this.#runningCount++
    try {
      return (await routes.get(pathname)?.(visit, searchParams)) ?? {}
    } finally {
      this.#runningCount--
    }
  }
}

function removalRoute(removal: Removal): Route {
  return async (visit, query) => {
    const queue = queueOf(query)
    const [number, count, untilMs] = ['number', 'count', 'until'].map((name) => numberOf(query, name))
    if (number !== undefined) return await removeLetter(visit, { queue, number }, removal)
    if (count === undefined || untilMs === undefined)
      throw new QuorateError(
        'invalid-argument',
        '"number", or "count" and "until" must name the dead letters.',
      )
    return await removeLetters(visit, { queue, count, untilMs }, removal)
  }
}
