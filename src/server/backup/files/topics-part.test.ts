import assert from 'node:assert/strict'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import test from 'node:test'
import { createNodeDisk } from '../../../base/platform/index.ts'
import { sourceOf } from '../../../cli/backup/member-source.ts'
import { encodeOpenBackupResponse } from '../../../etcd/codec/index.ts'
import { encodeRows } from '../../../kafka/backup/index.ts'
import type { MemberClient } from '../../../sdk/client/index.ts'
import { addTopicsPart, type TopicsPart } from './topics-part.ts'

/** A member of a cluster without topics. `directories` has the id of the data directory of each member. */
function memberWith(directories: Record<string, string>): MemberClient {
  const rows = encodeRows([
    { kind: 'head', format: 1, cluster: 'c', directories, producerId: 1, undecided: { after: 0, open: [] } },
  ])
  const client: Pick<MemberClient, 'responses'> = {
    async *responses() {
      for (const line of rows)
        yield encodeOpenBackupResponse({ rows: line, keys: new Uint8Array(), revision: 0 })
    },
  }
  return client as MemberClient
}

test('a new cluster with the id of a lost one cannot replace its backup, and one with other members can', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'quorate-save-'))
  t.after(() => rmSync(directory, { recursive: true }))
  const save = (
    list: string,
    directories: Record<string, string>,
    before?: TopicsPart,
  ): Promise<TopicsPart> =>
    addTopicsPart(
      sourceOf(memberWith(directories)),
      { disk: createNodeDisk(), directory, list },
      { revision: 1, before },
    )
  const first = await save('list.1', { a: '01', b: '02' })
  await assert.rejects(save('list.2', { a: '03', b: '04' }, first), { code: 'data-wrong-cluster' })
  assert.equal(existsSync(join(directory, 'list.2')), false)
  await save('list.2', { a: '01', c: '05' }, first)
})
