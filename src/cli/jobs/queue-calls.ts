import { QuorateError } from '../../base/util/index.ts'
import type { DescribeQueuesRequest, QueueInfo } from '../../etcd/codec/index.ts'
import { jobPortOf } from '../../sdk/client/index.ts'
import type { JobReadCalls, Jobs } from '../../sdk/jobs/index.ts'
import type { Client } from '../../sdk/recipes/index.ts'
import type { KeyArguments } from '../shared/key-arguments.ts'

/** The job queues of a cluster, for one command. */
export class QueueCalls {
  readonly client: Client
  readonly args: KeyArguments

  constructor(client: Client, args: KeyArguments) {
    this.client = client
    this.args = args
  }

  read<Name extends keyof JobReadCalls>(
    name: Name,
    request: JobReadCalls[Name][0],
  ): Promise<JobReadCalls[Name][1]> {
    return jobPortOf(this.client).read(name, request, { signal: undefined, timeoutMs: this.args.timeoutMs })
  }

  /** Returns a queue, and the use of the quota. Error `topic-not-found`. */
  async describe(
    name: string,
    wanted: Partial<DescribeQueuesRequest> = {},
  ): Promise<{ readonly queue: QueueInfo; readonly usedBytes: number; readonly quotaBytes: number }> {
    if (name === '') throw new QuorateError('flag-invalid', 'the name of the queue is missing')
    const request = { queue: name, withSettings: false, keysMax: 0, ...wanted }
    const { queues, ...quota } = await this.read('describe', request)
    if (queues[0] === undefined) throw noQueueError(name)
    return { queue: queues[0], ...quota }
  }

  /** Opens a queue that exists, because a change would create one also for a mistyped name. Error `topic-not-found`. */
  async open(name: string): Promise<Jobs<unknown>> {
    await this.describe(name)
    return this.client.jobs(name)
  }
}

export function noQueueError(name: string): QuorateError {
  return new QuorateError('topic-not-found', `there is no queue ${name}`)
}

/** Returns a time in ISO 8601, or "never" if a delay ends after the last time that a `Date` can have. */
export function timeOf(timeMs: number | undefined): string | undefined {
  return timeMs === undefined ? undefined : (new Date(timeMs).toJSON() ?? 'never')
}
