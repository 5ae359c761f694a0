// A cluster with keys and topics as people have them, for the page.
import { spawnSync } from 'node:child_process'
import { type ProcessCluster, startCluster } from '../processes/harness.ts'
import { command, program } from '../support/program.ts'

export interface SampleCluster {
  readonly cluster: ProcessCluster
  /** Of the first member. */
  readonly url: string
  /** Its address for Kafka clients. */
  readonly broker: string
  /** Runs a command of `quorate` for topics. */
  run(args: readonly string[], input?: string): void
  /** Calls a method of the JSON API. */
  call(path: string, body: unknown): Promise<Record<string, string>>
  put(key: string, value: string, lease?: string): Promise<void>
}

export async function startSampleCluster(flags: readonly string[] = []): Promise<SampleCluster> {
  const cluster = await startCluster(command, {
    label: 'page',
    size: 3,
    extraFlags: ['--listen-kafka-urls=kafka://127.0.0.1:0', ...flags],
  })
  const url = `http://${cluster.endpoints[0]}`
  const call = async (path: string, body: unknown): Promise<Record<string, string>> => {
    const answer = await fetch(`${url}/v3/${path}`, { method: 'POST', body: JSON.stringify(body) })
    if (!answer.ok) throw new Error(`${path}: ${await answer.text()}`)
    return (await answer.json()) as Record<string, string>
  }
  const put = async (key: string, value: string, lease = '0'): Promise<void> => {
    await call('kv/put', { key: base64(key), value: base64(value), lease })
  }
  const limits = (maxItems: number, features: readonly string[]): string =>
    JSON.stringify({ currency: 'EUR', maxItems, retry: { attempts: 3, backoffMs: 200 }, features })
  for (const maxItems of [40, 45, 50]) await put('/config/checkout/limits', limits(maxItems, ['express']))
  await put('/config/checkout/limits', limits(60, ['express', 'gift-cards']))
  await put('/config/checkout/banner', 'Free shipping until Friday')
  await put('/config/search/weights', '{"title":3,"body":1}')
  const { ID } = await call('lease/grant', { TTL: 600 })
  for (const address of ['10.0.0.7', '10.0.0.8', '10.0.0.9']) {
    await put(`/services/web/${address}`, '{"port":8080}', ID)
  }
  await put('/services/mail/10.0.1.2', '{"port":2525}', ID)
  const contend = async (name: string, value: string): Promise<void> => {
    const { ID: lease = '' } = await call('lease/grant', { TTL: 600 })
    await put(`${name}/${BigInt(lease).toString(16)}`, value, lease)
  }
  for (const host of ['api-2', 'api-1', 'api-3']) await contend('/leaders/billing', host)
  await contend('/locks/nightly-report', 'worker-4')
  const port = /"serving-kafka".*"port":(\d+)/.exec(cluster.nodes[0]?.lastLogLines(100) ?? '')?.[1]
  const broker = `127.0.0.1:${port}`
  const run = (args: readonly string[], input = ''): void => {
    const options = { input, encoding: 'utf8', timeout: 30_000 } as const
    const { status, stderr } = spawnSync(process.execPath, [program, ...args, '--brokers', broker], options)
    if (status !== 0) throw new Error(`${args.join(' ')}: ${stderr}`)
  }
  fillTopic(run)
  return { cluster, url, broker, run, call, put }
}

/** 300 orders in three partitions. The group `billing` has read all, and then came 20 more. */
function fillTopic(run: SampleCluster['run']): void {
  const orders = (first: number, count: number): string =>
    Array.from(
      { length: count },
      (_, i) => `customer-${i % 17}|{"order":${first + i},"items":${(i % 5) + 1}}\n`,
    ).join('')
  run(['topic', 'create', 'orders', '--partitions', '3'])
  run(['produce', 'orders', '--key-separator', '|'], orders(1, 300))
  run(['consume', 'orders', '--group', 'billing', '--count', '300'])
  run(['produce', 'orders', '--key-separator', '|'], orders(301, 20))
}

export function base64(text: string): string {
  return Buffer.from(text).toString('base64')
}
