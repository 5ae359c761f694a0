// Runs unmodified libraries that need JSON documents and search indexes on three nodes, while the leader is killed.
//   node --test --test-force-exit test/clients/redis/search.ts
// redis-cli must be installed. PYTHON names a Python that finds langgraph, langgraph-checkpoint-redis, redisvl and redis-om.
// programs/search_load.py describes what each program does and checks.
import assert from 'node:assert/strict'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test, { after } from 'node:test'
import { eventually, Program } from '../../processes/harness.ts'
import { startServerSet } from './server-sets.ts'

const programs = {
  "LangGraph's checkpointer": 'search_checkpoints.py',
  "LangGraph's store": 'search_store.py',
  RedisVL: 'search_redisvl.py',
  'redis-om': 'search_om.py',
}
const deadlineMs = 180_000
/** So many writes must be acknowledged before the kill, while the node is down, and after its restart. */
const writesPerPhase = 10

const directory = mkdtempSync(join(tmpdir(), 'quorate-redis-search-'))
const servers = await startServerSet('quorate')
after(async () => {
  await servers.stop()
  rmSync(directory, { recursive: true, force: true })
})

for (const [library, file] of Object.entries(programs)) {
  test(`${library} finds each acknowledged write at each node, through a kill of the leader`, async (t) => {
    const logPath = join(directory, `${file}.log`)
    const script = join(import.meta.dirname, 'programs', file)
    // Without this variable, a model of redis-om that has no connection of its own would use port 6379.
    const python = ['env', `REDIS_OM_URL=${servers.urls[0]}`, process.env.PYTHON ?? 'python3', '-B']
    const program = new Program([...python, script, ...servers.urls], { logPath })
    t.after(() => program.kill())
    const output = (): string => readFileSync(logPath, 'utf8')
    const acknowledgedCount = (): number => output().match(/^acknowledged /gm)?.length ?? 0
    const progress = async (): Promise<void> => {
      const wanted = acknowledgedCount() + writesPerPhase
      const isOver = async (): Promise<true | undefined> =>
        program.exit !== undefined || acknowledgedCount() >= wanted || undefined
      await eventually('acknowledged writes', isOver, deadlineMs).catch(() =>
        assert.fail(output().slice(-6_000)),
      )
      assert.equal(program.exit, undefined, output().slice(-6_000))
    }

    await progress()
    const [leader] = servers.hosts[await servers.leaderOf('')] ?? []
    assert.ok(leader !== undefined)
    await leader.end('SIGKILL')
    await progress().finally(() => leader.start())
    await servers.leaderOf('')
    await progress()

    program.send('SIGTERM')
    assert.equal((await program.ended(deadlineMs)).code, 0, output().slice(-6_000))
    const [summary] = output().match(/^each node has all .*/m) ?? assert.fail(output().slice(-6_000))
    t.diagnostic(summary)
  })
}
