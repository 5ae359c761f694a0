import { access, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { QuorateError } from '../util/index.ts'

/**
 * Data of other programs. Without this check a start would find no files of its own in such a directory, take it for new, and
 * serve an empty store next to the existing data.
 */
interface ForeignData {
  /** A file or folder that only this program creates. */
  readonly path: string
  readonly owner: string
}

const foreignData: readonly ForeignData[] = [
  { path: 'member/snap', owner: 'etcd' },
  { path: 'member/wal', owner: 'etcd' },
  { path: 'version-2', owner: 'ZooKeeper' },
  { path: 'meta.properties', owner: 'Kafka' },
  { path: 'raft/raft.db', owner: 'Consul, Nomad or Vault' },
  { path: 'dump.rdb', owner: 'Redis' },
  { path: 'appendonlydir', owner: 'Redis' },
  { path: 'PG_VERSION', owner: 'PostgreSQL' },
]

/** Every data directory of a member has this file from its first start on. */
const identityName = 'identity'

/**
 * Checks that `directory`, which must exist, is suitable for the data of one `member`, or for the folders of a `cluster` of
 * members. Writes nothing. Error `data-wrong-cluster` names the data that it found instead.
 */
export async function refuseForeignDirectory(directory: string, wanted: 'member' | 'cluster'): Promise<void> {
  const names = await readdir(directory)
  if (names.includes(identityName)) {
    if (wanted === 'member') return
    throw refusal(directory, 'is the data directory of a single member: start it without "cluster"')
  }
  for (const { path, owner } of foreignData) {
    if (!names.includes(path.split('/', 1)[0] ?? '') || !(await exists(join(directory, path)))) continue
    const advice = 'Its files are not read here, and nothing was changed: use another directory'
    throw refusal(directory, `is a data directory of ${owner} (it has ${path}). ${advice}`)
  }
  if (wanted === 'cluster') return
  const members: string[] = []
  for (const name of names) if (await exists(join(directory, name, identityName))) members.push(name)
  if (members.length === 0) return
  const [first = ''] = members.sort()
  const all = `Start all with "quorate cluster --data-dir ${directory}"`
  const advice = `${all}, or one of them with its own folder, such as ${join(directory, first)}`
  throw refusal(directory, `holds the data directories of ${members.join(', ')}. ${advice}`)
}

function refusal(directory: string, text: string): QuorateError {
  return new QuorateError('data-wrong-cluster', `${directory} ${text}.`)
}

async function exists(path: string): Promise<boolean> {
  return await access(path).then(
    () => true,
    () => false,
  )
}
