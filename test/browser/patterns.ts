// The cluster on the page of patterns, in a real browser: as a plain file, and from a node.
//   npm run build && TEST_PROGRAM=dist/quorate.cjs node --test --test-force-exit test/browser/patterns.ts
import assert from 'node:assert/strict'
import test, { after } from 'node:test'
import { pathToFileURL } from 'node:url'
import { SceneRun, scenes } from '../../src/testing/playground/index.ts'
import { startCluster } from '../processes/harness.ts'
import { command } from '../support/program.ts'
import { BrowserTab, chromium } from './browser.ts'

const loadedBytesMax = 200_000
const fileUrl = pathToFileURL('dist/page/patterns.html').href
const story = "document.querySelector('.story').innerText"
const fastest = `(() => {
  const speed = document.querySelector('.speed input')
  speed.value = speed.max
  speed.dispatchEvent(new Event('input'))
})()`

if (chromium === undefined) test('the cluster in Chromium', (t) => t.skip('there is no Chromium'))
else {
  const tab = await BrowserTab.open(chromium)
  after(() => tab.close())
  testFile(tab)
  testServer(tab)
}

function testFile(tab: BrowserTab): void {
  const open = async (hash: string): Promise<void> => {
    await tab.go('about:blank')
    await tab.go(`${fileUrl}#${hash}`)
    await tab.until("document.querySelector('.stage')")
  }

  test('who cuts the links of the leader sees the others elect a new one, and can show it again', async () => {
    // The moment of the cut depends on the machine, so the scene must not change any link itself.
    await open('request-batch')
    const leader = await tab.read<string>("document.querySelector('.node.leader .name').textContent")
    await tab.read("document.querySelector('.icon.pause').click()")
    await tab.read("document.querySelector('.node.leader').focus()")
    await tab.press('Enter')
    const cut = "[...document.querySelectorAll('.action')].find((one) => one.innerText === 'Cut its links')"
    await tab.until(`${cut} !== undefined`)
    await tab.read(`${cut}.click()`)
    await tab.until(`${story}.includes('${leader} is cut off')`)
    await tab.until("document.querySelectorAll('.link.cut').length === 2")
    assert.match(await tab.read('location.hash'), new RegExp(`^#request-batch;\\d+\\.isolate\\.${leader}$`))
    await tab.read(fastest)
    await tab.read("document.querySelector('.icon.play').click()")
    await tab.until(`/n\\d got 2 of 3 votes and leads term 2/.test(${story})`)
    await tab.until("document.querySelector('.node.leader .term').textContent === 'term 2'")
    const address = await tab.read<string>('location.hash')
    await open(address.slice(1))
    await tab.read(fastest)
    await tab.until(`/leads term 2/.test(${story})`)
    assert.deepEqual(tab.complaints, [])
  })

  test('a click on a link cuts it, and another one mends it', async () => {
    await open('heartbeat')
    const click = "document.querySelector('.link').dispatchEvent(new MouseEvent('click', { bubbles: true }))"
    await tab.read(click)
    await tab.until("document.querySelectorAll('.link.cut').length === 1")
    await tab.read(click)
    await tab.until("document.querySelectorAll('.link.cut').length === 0")
  })

  test('the browser shows the same run as Node', async () => {
    const scene = scenes.find(({ name }) => name === 'idempotent-receiver')
    assert.ok(scene !== undefined)
    const run = await SceneRun.begin(scene, 5)
    while (!run.isOver) await run.run(100)
    await open('idempotent-receiver;seed=5')
    await tab.read(fastest)
    for (const { text } of run.playground.sentences.slice(-5))
      await tab.until(`${story}.includes(${JSON.stringify(text)})`)
  })

  test('nothing is wider than the screen of a phone, and a link with nonsense is explained', async () => {
    await tab.show({ width: 360, height: 700 })
    await open('low-water-mark;7.explode.n1')
    await tab.sees('This link has parts that say nothing: explode n1')
    assert.ok((await tab.read<number>('document.documentElement.scrollWidth')) <= 360)
    await tab.show({ width: 1200, height: 800 })
  })
}

function testServer(tab: BrowserTab): void {
  test('a node serves the page, and it needs nothing else', async () => {
    const cluster = await startCluster(command, { label: 'patterns', size: 1 })
    after(() => cluster.stop())
    const url = `http://${cluster.endpoints[0]}`
    tab.loaded.clear()
    await tab.go(`${url}/patterns#generation-clock`)
    await tab.until("document.querySelector('.stage')")
    await tab.sees('Generation Clock')
    const own = [...tab.loaded].filter(([address]) => address !== 'about:blank')
    assert.deepEqual(
      own.filter(([address]) => !address.startsWith(`${url}/`)),
      [],
    )
    const bytes = own.reduce((sum, [, size]) => sum + size, 0)
    assert.ok(bytes > 10_000 && bytes < loadedBytesMax, `${bytes} bytes`)
    assert.deepEqual(tab.complaints, [])
  })
}
