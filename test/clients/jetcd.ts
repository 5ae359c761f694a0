// Tests the services Lock and Election with jetcd, the Java client of etcd. Maven fetches it.
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { briefJava } from '../../bench/kafka-java.ts'
import { proveAll, type Report } from './report.ts'

const version = '0.8.6'
const deadlineMs = 90_000
const pom = `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion><groupId>clients</groupId><artifactId>clients</artifactId><version>1</version>
  <dependencies>
    <dependency><groupId>io.etcd</groupId><artifactId>jetcd-core</artifactId><version>${version}</version></dependency>
  </dependencies>
</project>`
const run = promisify(execFile)

export async function proveJetcd(endpoints: string[]): Promise<Report> {
  const directory = mkdtempSync(join(tmpdir(), 'jetcd-'))
  try {
    const classpath = await findClasspath(directory)
    const name = `jetcd locks and elections (${endpoints.join()})`
    return await proveAll([{ name, prove: () => proveLocks(classpath, endpoints) }], deadlineMs)
  } finally {
    rmSync(directory, { recursive: true })
  }
}

async function proveLocks(classpath: string, endpoints: readonly string[]): Promise<void> {
  const source = fileURLToPath(new URL('LocksAndElections.java', import.meta.url))
  const urls = endpoints.map((endpoint) => `http://${endpoint}`)
  const prefix = `jetcd-${process.pid}-${Date.now()}-`
  const options = { timeout: deadlineMs, killSignal: 'SIGKILL' } as const
  await run('java', [...briefJava, '-cp', classpath, source, prefix, ...urls], options)
}

async function findClasspath(directory: string): Promise<string> {
  writeFileSync(join(directory, 'pom.xml'), pom)
  await run('mvn', ['-q', '-B', 'dependency:build-classpath', '-Dmdep.outputFile=classpath.txt'], {
    cwd: directory,
  })
  const classpath = readFileSync(join(directory, 'classpath.txt'), 'utf8').trim()
  assert.match(classpath, /jetcd-core/)
  return classpath
}
