import assert from 'node:assert/strict'
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import test, { type TestContext } from 'node:test'
import { isQuorateError } from '../util/index.ts'
import { lockDirectory, refuseForeignDirectory } from './index.ts'

/** Creates a directory with empty files of these names. */
function directoryWith(t: TestContext, ...files: string[]): string {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-foreign-'))
  t.after(() => rmSync(directory, { recursive: true, force: true }))
  for (const file of files) {
    mkdirSync(dirname(join(directory, file)), { recursive: true })
    writeFileSync(join(directory, file), '')
  }
  return directory
}

const refused: { files: string[]; says: RegExp }[] = [
  {
    files: ['member/snap/db', 'member/wal/0.wal'],
    says: /is a data directory of etcd \(it has member\/snap\)/,
  },
  { files: ['version-2/snapshot.0', 'myid'], says: /data directory of ZooKeeper/ },
  { files: ['meta.properties', 'cleaner-offset-checkpoint'], says: /data directory of Kafka/ },
  { files: ['raft/raft.db', 'serf/local.snapshot'], says: /data directory of Consul, Nomad or Vault/ },
  { files: ['dump.rdb'], says: /data directory of Redis/ },
  { files: ['PG_VERSION', 'base/1/112'], says: /data directory of PostgreSQL/ },
  {
    files: ['n2/identity', 'n1/identity', 'n1.log'],
    says: /holds the data directories of n1, n2\. Start all with "quorate cluster --data-dir .*", or one .*\/n1\.$/,
  },
]
for (const { files, says } of refused) {
  test(`a directory with ${files[0]} is rejected and left unchanged`, async (t) => {
    const directory = directoryWith(t, ...files)
    const before = readdirSync(directory, { recursive: true })
    await assert.rejects(lockDirectory(directory), (error) => {
      assert.ok(isQuorateError(error, 'data-wrong-cluster'), String(error))
      assert.match(error.message, says)
      return true
    })
    assert.deepEqual(readdirSync(directory, { recursive: true }), before)
  })
}

const accepted: { name: string; files: string[] }[] = [
  { name: 'an empty directory', files: [] },
  {
    name: 'the directory of a member, whatever else is in it',
    files: ['identity', 'wal/1', 'dump.rdb', 'old/identity'],
  },
  {
    name: 'a directory with unknown files',
    files: ['lost+found/x', 'member/list.txt', 'raft/notes', 'app.log'],
  },
]
for (const { name, files } of accepted) {
  test(`${name} can be locked`, async (t) => {
    await (await lockDirectory(directoryWith(t, ...files))).release()
  })
}

test('the directory of a cluster can contain members, but not the data of a single one', async (t) => {
  await refuseForeignDirectory(directoryWith(t, 'n1/identity', 'n1.log'), 'cluster')
  const wrong = [
    { files: ['identity', 'wal/1'], says: /data directory of a single member/ },
    ...refused.slice(0, 1),
  ]
  for (const { files, says } of wrong)
    await assert.rejects(refuseForeignDirectory(directoryWith(t, ...files), 'cluster'), says)
})
