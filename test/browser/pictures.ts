// Makes the pictures of the page for the documentation, all or the named ones:
//   npm run build && node test/browser/pictures.ts [NAME...]
import { statSync, writeFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { BrowserTab, chromium } from './browser.ts'
import { startSampleCluster } from './sample-cluster.ts'

const bytesMax = 150_000
/** Writes during this time fill the charts. */
const writingMs = 70_000

if (chromium === undefined) throw new Error('there is no Chromium')
const { cluster, url, put } = await startSampleCluster()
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
  await picture('cluster', 880, async () => {
    await tab.go(`${url}/`)
    const endMs = performance.now() + writingMs
    for (let i = 0; performance.now() < endMs; i++) {
      // A load that comes and goes.
      const writers = Math.round(12 + 8 * Math.sin(i / 25))
      await Promise.all(
        Array.from({ length: writers }, (_, k) => put(`/orders/${(i * 31 + k) % 500}`, String(i))),
      )
      await sleep(60)
    }
  })
} finally {
  await tab.close()
  await cluster.stop()
}
