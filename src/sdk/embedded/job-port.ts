import type { Feed, JobService, Sink } from '../../etcd/job-service/index.ts'
import type { JobPort, StreamHandlers } from '../jobs/index.ts'
import { transactionOperation } from './operations.ts'
import type { Requests } from './requests.ts'

const timeoutMs = 7_000

/** The job queues of the node in this process. The program needs no permission. */
export function localJobPort(
  jobs: JobService,
  requests: Pick<Requests, 'check' | 'guardOf'>,
  calls: { assertOpen(): void },
): JobPort {
  return {
    async write(operations, { id, request }, wait) {
      calls.assertOpen()
      return await jobs.write(wait, operations, { session: { session: id, request, answeredBelow: request } })
    },
    async transact(operations, input, signal) {
      calls.assertOpen()
      const { transaction, records } = transactionOperation(input)
      requests.check(transaction)
      return await jobs.write({ timeoutMs, guard: requests.guardOf(signal) }, operations, {
        transaction,
        records,
      })
    },
    read: (name, request, wait) => jobs[name](wait, request as never) as never,
    work: (request, handlers) => opened(handlers, (sink) => jobs.work({ timeoutMs }, request, sink)),
    watch(handlers) {
      const { feed, close } = opened(handlers, (sink) => jobs.watch({ timeoutMs }, sink))
      return { send: (request) => void feed.change(request), close }
    },
  }
}

function opened<Response, Opened extends Feed>(
  { onResponse, onEnd }: StreamHandlers<Response>,
  open: (sink: Sink<Response>) => Opened,
): { readonly feed: Opened; readonly close: () => void } {
  const feed = open({
    send(response) {
      onResponse(response)
      return true
    },
    fail: onEnd,
  })
  return { feed, close: () => feed.close() }
}
