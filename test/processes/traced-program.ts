// The program of tracing.test.ts. It prints its spans as JSON.
import { createRequire } from 'node:module'
import { openQuorate, type Topic } from '../../src/index.ts'

const require = createRequire(import.meta.url)
const quorate = await openQuorate()
const [events, other] = [quorate.topic<number>('events'), quorate.topic<number>('other')]
const [mails, exports] = [quorate.jobs<number>('mails'), quorate.jobs<number>('exports')]
await Promise.all([events.create({ partitions: 1 }), other.create({ partitions: 1 })])

async function headersAt(topic: Topic<number>, from: number): Promise<Readonly<Record<string, unknown>>> {
  for await (const { headers } of topic.consume({ from })) return headers
  throw new Error('the topic has no such record')
}

await other.publish(0)
await exports.add(0)
const before = {
  isLoaded: Object.keys(require.cache).some((path) => path.includes('@opentelemetry')),
  headers: await headersAt(other, 0),
}

const { context, propagation, trace } = await import('@opentelemetry/api')
const { AsyncLocalStorageContextManager } = await import('@opentelemetry/context-async-hooks')
const { W3CTraceContextPropagator } = await import('@opentelemetry/core')
const { InMemorySpanExporter, SimpleSpanProcessor, TracerProvider } = await import('@opentelemetry/sdk-trace')
const exporter = new InMemorySpanExporter()
const provider = new TracerProvider({ spanProcessors: [new SimpleSpanProcessor({ exporter })] })
context.setGlobalContextManager(new AsyncLocalStorageContextManager())
propagation.setGlobalPropagator(new W3CTraceContextPropagator())
trace.setGlobalTracerProvider(provider)
const inSpan = (name: string, work: () => Promise<unknown>): Promise<unknown> =>
  trace.getTracer('test').startActiveSpan(name, (span) => work().finally(() => span.end()))

const done = Promise.withResolvers<void>()
let leftCount = 5
const count = (): void => void (--leftCount === 0 && done.resolve())
await inSpan('start of the workers', async () => {
  await exports.work(count)
  const send = async ({ attempt }: { attempt: number }): Promise<void> => {
    if (attempt === 1) throw new TypeError('the server is busy')
    await inSpan('smtp', async () => count())
  }
  await mails.work(send, { backoffMs: 1, onError: () => undefined })
})
await inSpan('POST /orders', () =>
  quorate.runTransaction(async (keys) => {
    keys.publish(events, 7)
    await keys.addJob(exports, 7, { delayMs: 10 })
  }),
)
await inSpan('others', async () => {
  await other.publish(1, { headers: { traceparent: 'the caller’s' } })
  await other.publishAll([{ value: 2 }, { value: 3 }])
  await quorate.topicTransaction((transaction) => [4, 5].map((value) => transaction.publish(other, value)))
  await exports.addAll([{ data: 1 }, { data: 2 }])
  await quorate
    .runTransaction(async (keys) => keys.publish(quorate.topic('missing'), 1))
    .catch(() => undefined)
})
const consumer = events.consume({ group: 'mailer' })
for await (const record of consumer) {
  const add = () => mails.add(record.value, { id: `mail-${record.value}` })
  await inSpan('loop', () => consumer.traced(record, add))
  await events.publishTombstone('gone', { headers: record.headers })
  consumer.stop()
}
await done.promise
const hung = quorate.jobs<number>('hung')
await hung.add(1)
await new Promise(
  (onError) => void hung.work(() => new Promise(() => undefined), { timeoutMs: 1, attempts: 1, onError }),
)
const { traceparent: ownHeader } = await headersAt(other, 1)
await quorate.close()
await provider.forceFlush()
const spans = exporter.getFinishedSpans().map((span) => ({
  name: span.name,
  kind: span.kind,
  id: span.spanContext().spanId,
  parent: span.parentSpanContext?.spanId,
  links: span.links.map(({ context }) => context.spanId),
  attributes: span.attributes,
}))
console.log(JSON.stringify({ before, ownHeader, spans }))
