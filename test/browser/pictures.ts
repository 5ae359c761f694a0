// Makes the pictures of the page for the documentation, all or the named ones:
//   npm run build && node test/browser/pictures.ts [NAME...]
import { statSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from '../../src/index.ts'
import { BrowserTab, chromium } from './browser.ts'
import { startSampleCluster } from './sample-cluster.ts'
import { redisAt, redisFlag } from './sample-redis.ts'

const bytesMax = 150_000
/** Writes during this time fill the charts. */
const writingMs = 5 * 60_000

if (chromium === undefined) throw new Error('there is no Chromium')
const { cluster, url } = await startSampleCluster([redisFlag, '--election-timeout=4000'])
const tab = await BrowserTab.open(chromium)
const names = process.argv.slice(2)

async function picture(name: string, height: number, prepare: () => Promise<void>): Promise<void> {
  if (names.length > 0 && !names.includes(name)) return
  await tab.go('about:blank')
  await tab.show({ width: 1200, height })
  await prepare()
  await sleep(300)
  const path = `docs/images/page-${name}.png`
  writeFileSync(path, await tab.picture())
  if (statSync(path).size > bytesMax) throw new Error(`${path} is larger than ${bytesMax} bytes`)
}

try {
  await picture('keys', 880, async () => {
    await tab.go(`${url}/#key/${Buffer.from('/config/checkout/limits').toString('base64url')}`)
    for (const folder of ['/config/', 'checkout/']) {
      const row = `[...document.querySelectorAll('.folder')].find((row) => row.innerText.startsWith('${folder}'))`
      await tab.until(row)
      await tab.read(`${row}.click()`)
    }
    await tab.sees('The key was created here')
    await tab.read("document.querySelector('.choice button:last-child').click()")
  })
  await picture('topics', 800, async () => {
    await tab.go(`${url}/#topic/orders?q=customer-12`)
    await tab.sees('in all 320 records')
    await tab.read("document.querySelector('.records summary').click()")
    await tab.until("/\\d/.test(document.querySelectorAll('.facts dd')[1].innerText)")
  })
  await picture('patterns', 780, async () => {
    await tab.go(`${url}/patterns`)
    await tab.sees('asks for votes')
    // The votes are on their way now.
    await sleep(750)
    await tab.read("document.querySelector('.icon.pause').click()")
  })
  await picture('cluster', 800, async () => {
    await tab.go(`${url}/`)
    await tab.sees('5 min')
    await tab.read("document.querySelector('.charts-head button').click()")
    await Promise.all(cluster.nodes.map((_, index) => load(index)))
  })
} finally {
  await tab.close()
  await cluster.stop()
}

/** Clients of all three protocols at one node, with a load that comes and goes. */
async function load(index: number): Promise<void> {
  const [client, redis] = [connect(cluster.node(index).endpoint), await redisAt(cluster, index)]
  const clicks = client.topic<number>(`clicks-${index}`)
  await clicks.create()
  await redis.must('SELECT 1')
  const consumer = clicks.consume({ group: `statistics-${index}` })
  const reading = (async () => {
    for await (const _ of consumer.batches());
  })()
  for (const endMs = performance.now() + writingMs; performance.now() < endMs; await sleep(250)) {
    const times = (
      mean: number,
      periodMs: number,
      work: (at: number) => Promise<unknown>,
    ): Promise<unknown>[] => {
      const length = mean * (1 - index / 4) * (1 + Math.sin(performance.now() / periodMs + index) / 2)
      return Array.from({ length }, (_, at) => work(at))
    }
    await Promise.all([
      ...times(20, 20_000, (at) => client.put(`/orders/${at}`, 'open')),
      ...times(200, 35_000, (at) => clicks.publish(at)),
      ...times(80, 15_000, (at) => redis.must(`INCR views:${at}`)),
    ])
  }
  consumer.stop()
  await reading
  redis.close()
  await client.close()
}
