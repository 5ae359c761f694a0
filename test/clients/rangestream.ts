// Tests RangeStream with the Go client of etcd 3.7, as Kubernetes 1.37 uses it. Go fetches and compiles it.
import { execFile } from 'node:child_process'
import { copyFileSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { proveAll, type Report } from './report.ts'

const module = 'module rangestream\ngo 1.27\nrequire go.etcd.io/etcd/client/v3 v3.7.5\n'
const deadlineMs = 60_000
const run = promisify(execFile)

export async function proveRangeStream(endpoints: string[]): Promise<Report> {
  const directory = mkdtempSync(join(tmpdir(), 'rangestream-'))
  try {
    copyFileSync(fileURLToPath(new URL('rangestream.go', import.meta.url)), join(directory, 'main.go'))
    writeFileSync(join(directory, 'go.mod'), module)
    await run('go', ['build', '-mod=mod', '-o', 'client', '.'], { cwd: directory })
    const claims = endpoints.map((endpoint) => ({
      name: `Go client: GetStream returns what Get does (${endpoint})`,
      prove: async () => {
        await run(join(directory, 'client'), [endpoint])
      },
    }))
    return await proveAll(claims, deadlineMs)
  } finally {
    rmSync(directory, { recursive: true })
  }
}
