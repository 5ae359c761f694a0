// Job queues in a real browser, against three voters and a data node that it starts:
//   npm run build && TEST_PROGRAM=dist/quorate.cjs node --test --test-force-exit test/browser/jobs.ts
// With PICTURES=DIRECTORY, it saves a picture of each state there.
import assert from 'node:assert/strict'
import test, { after } from 'node:test'
import { connect } from '../../src/index.ts'
import type { ClusterReport } from '../../src/server/console/index.ts'
import { GrowingCluster } from '../grow/growing-cluster.ts'
import { eventually, type ProcessNode, runToEnd } from '../processes/harness.ts'
import { freeStep } from '../support/ports.ts'
import { BrowserTab, chromium } from './browser.ts'
import { Visitor } from './visitor.ts'

/** More than one step removes. */
const importCount = 230
const markup = {
  id: '<i>a</i>',
  data: '<img src=x>',
  error: '<script>x()</script>',
  schedule: '<b>nightly</b>',
}
/** The longest id, key and name. */
const long = { id: 'i'.repeat(256), key: 'k'.repeat(256), queue: 'q'.repeat(236) }
const list = '[aria-label="List of jobs"] tbody'
const jobs = '[aria-label="Jobs of the queue"]'
const markupCount = "document.querySelectorAll('main :is(img, b, i, script)').length"
const actionCount = "document.querySelectorAll('main .danger').length"
const ids = "[...document.querySelectorAll('.job-id')].map((id) => id.textContent).join()"

if (chromium === undefined) test('job queues in Chromium', (t) => t.skip('there is no Chromium'))
else await testJobs(await BrowserTab.open(chromium))

async function testJobs(tab: BrowserTab): Promise<void> {
  const cluster = new GrowingCluster()
  const { processes } = cluster
  after(async () => {
    await tab.close()
    await processes.stop()
  })
  await cluster.start([])
  const first = processes.node(0)
  const visitor = new Visitor(tab, '')
  let client = connect(processes.endpoints)
  after(() => client.close())
  const mails = () => client.jobs<string>('mails')

  async function command(line: string): Promise<void> {
    const login = { QUORATE_USER: 'root', QUORATE_PASSWORD: 'secret' }
    const { code, stderr } = await runToEnd([...line.split(' '), `--endpoints=${first.endpoint}`], login)
    assert.equal(code, 0, stderr)
  }

  async function open(node: ProcessNode, hash: string, user?: string): Promise<void> {
    await tab.read("location.protocol === 'http:' && sessionStorage.clear()")
    visitor.url = `http://${node.endpoint}`
    await visitor.visit(hash)
    if (user !== undefined) await visitor.logIn(user)
  }

  async function follower(): Promise<ProcessNode> {
    const { members } = (await (await fetch(`http://${first.endpoint}/page/status`)).json()) as ClusterReport
    const found = members.find(({ report }) => report?.role === 'follower')
    return processes.nodes.find(({ name }) => name === found?.name) ?? assert.fail('there is no follower')
  }

  /** Opens a letter from the list, does something with it, and goes back. */
  async function repair(id: string, verb: string, outcome: RegExp): Promise<void> {
    await visitor.click(id, list)
    await visitor.click(verb, '[aria-label=Job]')
    await visitor.click(`${verb} the job`)
    await visitor.shows('[aria-label=Job]', outcome)
    await tab.read('history.back()')
  }

  /** Nothing is wider than a phone, so every column shows without scrolling. */
  async function assertFitsPhone(name: string): Promise<void> {
    await visitor.picture(name)
    await tab.show({ width: 360, height: 1800, isDark: true })
    const isHidden =
      '(one) => one.getBoundingClientRect().right > 360 || one.scrollWidth > one.clientWidth + 1'
    const all =
      "[...document.querySelectorAll('html, main :is(.table, tbody th, td, dd, pre, button, .step)')]"
    await visitor.picture(`${name}-phone`)
    assert.deepEqual(
      await tab.read(`${all}.filter(${isHidden}).map((one) => one.outerHTML.slice(0, 80))`),
      [],
    )
    await tab.show({ width: 1280, height: 1000 })
  }

  async function addLetters(name: string, jobIds: readonly string[], concurrency: number): Promise<void> {
    const queue = client.jobs<string>(name)
    const fail = (): never => assert.fail(new Error(markup.error, { cause: new Error('refused') }))
    const { dead } = await queue.stats()
    await queue.addAll(jobIds.map((id) => ({ id, data: markup.data })))
    await using _ = await queue.work(fail, { attempts: 1, concurrency, onError: () => undefined })
    await eventually('dead letters', async () => {
      assert.equal((await queue.stats()).dead, dead + jobIds.length)
      return true
    })
  }

  /** n3 gets role processes, and n4 joins as a data node. */
  async function spreadOut(): Promise<void> {
    const node = processes.node(2)
    const ports = [cluster.kafkaAddresses, cluster.redisAddresses].map((all) => all[2]?.port ?? 0)
    const step = await freeStep([node.peerPort, ...ports], 3)
    await node.end('SIGTERM')
    node.flags = [...node.flags, '--processes=kafka=1', `--process-port-step=${step}`]
    await node.startReady()
    await cluster.growTo(4)
    await cluster.untilRest(120_000)
  }

  test('a follower shows the queues, their schedules and their dead letters, all as text', async () => {
    await tab.show({ width: 1280, height: 1000 })
    await open(await follower(), '#queues')
    await tab.sees('There are no queues.')
    await addLetters('mails', [markup.id, 'b', 'c', 'd', 'e'], 1)
    await addLetters(
      'imports',
      Array.from({ length: importCount }, (_, i) => `file-${i}`),
      50,
    )
    await mails().addAll([{ data: 'now' }, { data: 'later', delayMs: 3_600_000 }])
    await mails().setRateLimit({ count: 5, perMs: 1_000 })
    await mails().schedule(markup.schedule, 'report', { cron: '30 2 * * *', timeZone: 'Europe/Berlin' })
    await mails().schedule('daily', 'report', { everyMs: 86_400_000 })
    await visitor.shows(
      'thead',
      /Queue State Waiting Delayed Running Sleeping Finished Cancelled Dead Workers/,
    )
    await visitor.shows('tbody', /imports running (0 ){6}230 0 – mails stalled 1 1 (0 ){4}5 0 \d+ s/)
    await visitor.shows('main', /Start a worker for it.* All queues use \d+ kB of their quota of 2.1 GB/)
    await visitor.click('mails')
    await visitor.shows('.facts', /Rate limit 5 per second/)
    await visitor.shows(
      '[aria-label=Schedules]',
      /<b>nightly<.b> 30 2 \* \* \* in Europe.Berlin last – \d{4}-.* daily every day /,
    )
    await visitor.click('dead', jobs)
    await tab.until(`${ids} === '${markup.id},b,c,d,e'`)
    assert.deepEqual([await tab.read(markupCount), await tab.read(actionCount)], [0, 0])
    await assertFitsPhone('queue')
    await visitor.click(markup.id)
    await visitor.shows(
      '[aria-label="Stack of the last error"]',
      /^Error: <script>x\(\)<.script> at .* Caused by: Error: refused/,
    )
    await visitor.shows('[aria-label=Data]', /^"<img src=x>"$/)
    assert.deepEqual([await tab.read(markupCount), await tab.read(actionCount)], [0, 0])
    await visitor.visit('#search?q=MAIL')
    await visitor.shows('[aria-label=Jobs]', /Jobs mails/)
    await visitor.visit('#queue/mail')
    await tab.sees('There is no such queue.')
    assert.deepEqual(
      tab.complaints.filter((text) => !text.includes('/page/redis/')),
      [],
    )
  })

  test('the jobs of a queue come in pages, with their progress and their results as text', async () => {
    const exports = client.jobs<string, string, string>('exports', { results: true })
    const [reported, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()]
    await exports.setConcurrency(1)
    await exports.add(markup.data, { id: markup.id })
    await using _ = await exports.work(async (job) => {
      job.progress('<b>half</b>')
      reported.resolve()
      await released.promise
      return '<img src=y>'
    })
    await reported.promise
    await exports.addAll(Array.from({ length: 60 }, (_, i) => ({ id: `w${i}`, data: 'plain' })))
    await exports.add('urgent', { id: 'urgent', priority: 'high' })
    await exports.add('next week', { id: 'later', delayMs: 7 * 86_400_000 })
    await exports.add('tomorrow', { id: 'sooner', delayMs: 86_400_000 })
    await visitor.visit('#queue/exports')
    await visitor.shows(
      '.facts',
      /running Waiting 61 Delayed 2 Running 1 .* Workers 1 .* Concurrency at most 1/,
    )
    await visitor.shows(jobs, /Data urgent .* high 0 "urgent" w0 .* w23 [^w]* 1–25 of 61/)
    await tab.read(`document.querySelector('${jobs} .pager :last-child').focus()`)
    for (const page of [/Data w24 .* 26–50 of 61/, /Data w49 .* 51–61 of 61/]) {
      await tab.press('Enter')
      await visitor.shows(jobs, page)
    }
    assert.equal(await tab.read('document.activeElement.textContent'), 'Next')
    await visitor.visit(await tab.read('location.hash'))
    await visitor.click('Previous', jobs)
    await visitor.shows(jobs, /Data w24 .* 26–50 of 61/)
    await visitor.click('delayed', jobs)
    await tab.until(`${ids} === 'sooner,later'`)
    await tab.read('history.back()')
    await visitor.shows(jobs, /Data w24 .* 26–50 of 61/)
    await visitor.click('running', jobs)
    await visitor.shows(list, /^ ?<i>a<.i> .* 0 "<b>half<.b>" "<img src=x>" ?$/)
    released.resolve()
    await exports.result('w59')
    await visitor.click('finished', jobs)
    await visitor.shows(jobs, /Data w59 [^w]* "<img src=y>" "plain" .* 1–25 of 62/)
    assert.equal(await tab.read(markupCount), 0)

    const lookUp = async (id: string): Promise<void> => {
      await visitor.fill('Id of a job', id)
      await tab.press('Enter')
    }
    await lookUp(`  ${markup.id} `)
    await visitor.shows('[aria-label=Job]', /State finished .* Progress "<b>half<.b>" Result "<img src=y>"/)
    assert.equal(await tab.read(markupCount), 0)
    await visitor.click('‹ All jobs')
    await lookUp('other')
    await visitor.shows('[aria-label=Job]', /other The queue has no such job[^<]*$/)
  })

  test('a job opens with its whole data, its steps, its children and its failures, also on a phone', async () => {
    const flows = client.jobs<{ text: string }>(long.queue)
    const rows = client.jobs<number, number>('rows', { results: true })
    await rows.setKeyLimits({ concurrency: 2 })
    await flows.add({ text: `${'ab 😀 '.repeat(50_000)}\u202eend` }, { id: long.id, key: long.key })
    await using _ = await flows.work(
      async (job) => {
        await job.step('<b>count</b>', () => ({ rows: 30, note: 'n'.repeat(5_000) }))
        if (job.attempt === 1) throw new Error(`busy\u001b${'e'.repeat(500)}`)
        const children = Array.from({ length: 30 }, (_, i) => ({ data: i, key: i < 20 ? long.key : '<i>\n' }))
        await job.children('split', rows, children)
        await job.waitForEvent('approval')
      },
      { backoffMs: 1, onError: () => undefined },
    )
    await visitor.visit('#queues')
    await visitor.shows('tbody', /q{236} running 0 0 0 1 .* rows stalled 30 /)
    await assertFitsPhone('queues')
    await visitor.click('rows')
    await visitor.shows('.facts', /Each key at most 2 at a time/)
    await visitor.shows('[aria-label=Keys] tbody', /^ ?k{256} 20 0 <i>\\n 10 0 ?$/)
    await assertFitsPhone('keys')

    await visitor.click('', list)
    await visitor.shows('[aria-label=Job]', /Key k{256} Parent i{256} in q{236} Data 0/)
    await visitor.click(long.id)
    await visitor.shows('[aria-label=Data]', /^\{ "text": "(ab 😀 ){50000}\\u\{202e\}end" \}$/)
    await visitor.shows('[aria-label="Latest failures"]', /busy\\u\{1b\}e{500}/)
    await visitor.shows('[aria-label=Steps]', /<b>count<.b> value: done, .* split children: 0 of 30 over/)
    await visitor.click('<b>count', '[aria-label=Steps]')
    await visitor.shows('[aria-label=Value]', /"rows": 30, "note": "n+ ?n+ ?n+" \}/)
    await visitor.shows('[aria-label=Children]', /( auto-\w{24} rows waiting –){25} 1–25 of 30/)
    await using _rows = await rows.work(({ data }) => 2 * data)
    await visitor.click('Next', '[aria-label=Children]')
    await visitor.shows('[aria-label=Children]', /rows finished 50 .* rows finished 58 26–30 of 30/)
    await visitor.shows('[aria-label=Steps]', /30 of 30 over, .* approval event: not done/)
    assert.equal(await tab.read(markupCount), 0)
    await assertFitsPhone('job')
    await visitor.click('‹ All jobs')
    await visitor.shows(list, /i{256} k{256} .* \{"text":"ab 😀 .*…/)
    await assertFitsPhone('sleeping')
  })

  test('schedules come in pages', async () => {
    for (let i = 10; i < 40; i++) await client.jobs('reports').schedule(`s${i}`, 0, { everyMs: 60_000 })
    await visitor.visit('#queue/reports')
    await visitor.shows('[aria-label=Schedules]', /s34 every minute [^s]*last[^s]* 1–25 of 30/)
    await visitor.click('Next', '[aria-label=Schedules]')
    await visitor.shows('[aria-label=Schedules]', /Next s35 .* 26–30 of 30/)
    await visitor.click('Previous', '[aria-label=Schedules]')
    await visitor.shows('[aria-label=Schedules]', /Next s10 .* 1–25 of 30/)
  })

  test('a data node shows the cluster, its keys and its topics, and says why it lists no locks', async () => {
    await client.put('settings', 'on')
    await mails().create()
    await spreadOut()
    const screens = {
      cluster: /n\d leads in term.* n1 .* n2 .* n3 /,
      replicas: /n4 Up kafka, redis/,
      log: /n1 .* put /i,
      keys: /settings/,
      locks: /A data node cannot list locks/,
      topics: /mails.jobs/,
      groups: /There are no groups/,
      queues: /mails stalled 1 1 /,
      schemas: /There are no subjects/,
    }
    for (const [name, pattern] of Object.entries(screens)) {
      await open(processes.node(3), `#${name}`)
      await visitor.shows('main', pattern)
      await visitor.picture(`data-node-${name}`)
    }
  })

  test('a user sees only what the permissions allow, and is offered only those changes', async () => {
    const call = async (path: string, body: object): Promise<void> => {
      const response = await fetch(`http://${first.endpoint}/v3/auth/${path}`, {
        method: 'POST',
        body: JSON.stringify(body),
      })
      assert.ok(response.ok, await response.text())
    }
    for (const name of ['root', 'alice']) await call('user/add', { name, password: 'secret' })
    await call('user/grant', { user: 'root', role: 'root' })
    await call('role/add', { name: 'mailer' })
    await call('user/grant', { user: 'alice', role: 'mailer' })
    await client.close()
    await call('enable', {})
    client = connect(processes.endpoints, { user: 'root', password: 'secret' })
    const offered = async (node: ProcessNode): Promise<unknown> => {
      await open(node, '#queue/mails?list=dead', 'alice')
      await tab.until(`${ids} === '${markup.id},b,c,d,e'`)
      const labels = "[...document.querySelectorAll('main .danger')].map((one) => one.textContent)"
      const ofQueue = await tab.read<string[]>(labels)
      await visitor.click('b', list)
      await visitor.shows('[aria-label=Job]', /State dead/)
      return [...ofQueue, ...(await tab.read<string[]>(labels))].join()
    }

    await command('acl allow alice describe topic mails.jobs')
    await open(await follower(), '#queues', 'alice')
    await visitor.shows('tbody', /^ ?mails stalled 1 1 0 0 0 0 5 0 \d+ \w+ ?$/)
    await visitor.click('mails')
    for (const part of ['[aria-label=Schedules]', jobs])
      await visitor.shows(part, /This user may not read this/)
    await visitor.picture('queue-forbidden')
    await visitor.visit('#queue/imports')
    await tab.sees('There is no such queue.')

    const grants = {
      'acl allow alice read topic mails.jobs;role grant mailer read mails.jobs/ --prefix': '',
      'role grant mailer readwrite mails.jobs/ --prefix': 'Pause',
      'acl allow alice write topic mails.jobs': 'Pause,Retry all,Delete all,Retry,Delete',
    }
    for (const [lines, actions] of Object.entries(grants)) {
      for (const line of lines.split(';')) await command(line)
      for (const node of [await follower(), processes.node(3)])
        assert.equal(await offered(node), actions, lines)
    }
  })

  test('a user pauses a queue, and retries and deletes single letters', async () => {
    await open(await follower(), '#queue/mails?list=dead', 'alice')
    await visitor.click('Pause')
    await visitor.click('Pause the queue')
    await visitor.shows('.facts', /paused/)
    assert.deepEqual(await mails().settings(), { isPaused: true, rateLimit: { count: 5, perMs: 1_000 } })
    await repair('b', 'Retry', /State waiting/)
    await repair('c', 'Delete', /no such job/)
    await tab.until(`${ids} === '${markup.id},d,e'`)
    assert.deepEqual([(await mails().get('b'))?.state, await mails().get('c')], ['waiting', undefined])
  })

  test('an open question does not survive the end of its login', async () => {
    await visitor.click('Delete all')
    await tab.sees('3 dead letters of mails will be gone')
    await visitor.click('Log out', 'header')
    await tab.read("location.hash = '#queue/mails?list=dead'")
    await visitor.logIn('root')
    await tab.until(`${ids} === '${markup.id},d,e'`)
    assert.equal(await tab.read("document.querySelector('.question') === null"), true)
  })

  test('a data node retries all letters, but none that came after the question', async () => {
    await open(processes.node(3), '#queue/imports?list=dead', 'root')
    await visitor.click('Retry all')
    await tab.sees('230 dead letters of imports will run again')
    await addLetters('imports', ['late', 'later', 'latest'], 1)
    await visitor.click('Retry the letters')
    await visitor.shows('.facts', /Waiting 230 .* Dead 3 /)
    await tab.until(`${ids} === 'late,later,latest'`)
  })

  test('a removal of all letters tells the user if somebody has removed one since the question', async () => {
    await visitor.click('Delete all')
    await tab.sees('3 dead letters of imports will be gone')
    await client.jobs('imports').deleteDeadLetters({ where: ({ id }) => id === 'latest' })
    await visitor.click('Delete the letters')
    await visitor.shows('main', /Dead 0 .* Only 2 of 3 letters deleted/)
    await visitor.click('Close')
    await tab.sees('There are no dead jobs.')
  })

  test('a node with role processes repairs a queue while a voter is down, and workers run the jobs', async () => {
    await processes.node(1).end('SIGTERM')
    await open(processes.node(2), '#queue/mails?list=dead', 'alice')
    await repair(markup.id, 'Retry', /State waiting/)
    await tab.until(`${ids} === 'd,e'`)
    await visitor.click('Delete all')
    await visitor.click('Delete the letters')
    await tab.sees('There are no dead jobs.')
    await visitor.click('Resume')
    await visitor.click('Resume the queue')
    await using _ = await mails().work(() => undefined)
    await eventually('finished jobs', async () => {
      for (const id of [markup.id, 'b']) assert.equal((await mails().get(id))?.state, 'finished')
      return true
    })
    await visitor.shows('.facts', /running Waiting 0 Delayed 1 .* Dead 0/)
  })
}
