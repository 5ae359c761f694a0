import { methods } from '../../test/support/etcd-messages.ts'
import { prefixRange } from '../../test/support/keys.ts'
import { encode, type Message } from '../../test/support/protobuf.ts'
import { CallConnection } from './calls.ts'
import type { LoadControl } from './control.ts'
import { FieldReader } from './fields.ts'
import { Meter, type Target, type Usage } from './meter.ts'

export interface ListsPlan extends Target {
  /** Pages of 500 objects, one after the other, as kube-apiserver asks for them; or one RangeStream. */
  readonly by: 'pages' | 'stream'
  readonly prefix: string
  /** Number of objects below `prefix`. */
  readonly objects: number
  /** Lists that count. One before them warms up. */
  readonly lists: number
}

export interface ListsReport extends Usage {
  readonly objectsPerSecond: number
  readonly listMs: number
  /** CPU time of the server for each list. */
  readonly serverMsPerList: number
}

const pageLimit = 500

/** One client that lists the same objects again and again. Ends with an error if a list is not complete and in order. */
export async function runLists(plan: ListsPlan, control: LoadControl): Promise<ListsReport> {
  const failure = Promise.withResolvers<never>()
  const connection = new CallConnection(plan, failure.reject)
  const list = async (): Promise<void> => {
    const reader = new ListReader()
    await Promise.race([
      plan.by === 'pages' ? byPages(plan, connection, reader) : byStream(plan, connection, reader),
      failure.promise,
    ])
    if (reader.objects !== plan.objects)
      throw new Error(`${reader.objects} objects, ${plan.objects} expected`)
  }
  try {
    await Promise.race([connection.ready(), failure.promise])
    await list()
    const meter = new Meter(plan.serverPid)
    meter.begin()
    control.begun()
    const startMs = performance.now()
    for (let i = 0; i < plan.lists; i++) await list()
    const listMs = (performance.now() - startMs) / plan.lists
    const usage = meter.end()
    return {
      objectsPerSecond: Math.round((plan.objects * 1_000) / listMs),
      listMs: Math.round(listMs),
      serverMsPerList: Math.round(usage.serverBusy * listMs),
      ...usage,
    }
  } finally {
    failure.promise.catch(() => undefined)
    connection.destroy()
  }
}

/** Each page begins after the last key of the previous one and has the revision of the first. */
async function byPages({ prefix }: ListsPlan, connection: CallConnection, reader: ListReader): Promise<void> {
  const request: Message = { ...prefixRange(prefix), limit: pageLimit }
  do {
    await call(connection, 'range', request, (bytes, at, end) => reader.page(bytes, at, end))
    request.key = Buffer.concat([reader.lastKey, Buffer.alloc(1)])
    request.revision = reader.revision
  } while (reader.more)
}

async function byStream(
  { prefix }: ListsPlan,
  connection: CallConnection,
  reader: ListReader,
): Promise<void> {
  await call(connection, 'rangeStream', prefixRange(prefix), (bytes, at, end) => reader.part(bytes, at, end))
}

type OnMessage = (bytes: Buffer, at: number, end: number) => void

function call(
  connection: CallConnection,
  method: 'range' | 'rangeStream',
  request: Message,
  message: OnMessage,
): Promise<void> {
  return new Promise((resolve, reject) => {
    const ended = (status: string): void => {
      if (status === '0') resolve()
      else reject(new Error(`${method}: status ${status}`))
    }
    connection.open(method, { message, ended }).sendLast(encode(request, methods[method].request))
  })
}

/** Reads what a client must know of a list, and checks the order of the keys. */
class ListReader {
  objects = 0
  revision = 0
  more = false
  lastKey: Buffer = Buffer.alloc(0)
  readonly #response = new FieldReader()
  readonly #inner = new FieldReader()

  /** RangeStreamResponse { range_response RangeResponse=1 } */
  part(bytes: Buffer, at: number, end: number): void {
    const fields = this.#inner.reset(bytes, at, end)
    if (fields.next()) this.page(bytes, fields.at, fields.end)
  }

  /** RangeResponse { header ResponseHeader=1, kvs repeated KeyValue=2, more bool=3, count int64=4 } */
  page(bytes: Buffer, at: number, end: number): void {
    this.more = false
    let [keyAt, keyEnd] = [0, 0]
    for (const fields = this.#response.reset(bytes, at, end); fields.next();) {
      const inner = this.#inner.reset(bytes, fields.at, fields.end)
      if (fields.number === 3) this.more = fields.value === 1
      else if (fields.number === 1) {
        while (inner.next()) if (inner.number === 3 && this.revision === 0) this.revision = inner.value
      } else if (fields.number === 2) {
        // The key is the first field.
        inner.next()
        this.objects++
        ;[keyAt, keyEnd] = [inner.at, inner.end]
      }
    }
    if (keyEnd === 0) return
    const last = Buffer.from(bytes.subarray(keyAt, keyEnd))
    if (Buffer.compare(this.lastKey, last) >= 0) throw new Error('the keys are not in order')
    this.lastKey = last
  }
}
