// Apache Kafka and its load tools, from Maven's repository. Everything runs with one class path.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { killTree } from '../test/support/processes.ts'

const kafkaVersion = '4.2.0'
/** The broker is compiled against log4j, but does not name it as a dependency. */
const log4jVersion = '2.25.3'
const artifacts = [
  ['org.apache.kafka', 'kafka_2.13', kafkaVersion],
  ['org.apache.kafka', 'kafka-tools', kafkaVersion],
  ['org.apache.kafka', 'connect-mirror', kafkaVersion],
  ['org.apache.logging.log4j', 'log4j-api', log4jVersion],
  ['org.apache.logging.log4j', 'log4j-core', log4jVersion],
  ['org.apache.logging.log4j', 'log4j-slf4j-impl', log4jVersion],
]
const toolHeap = '-Xmx512m'

/** Returns the class path of Kafka with its tools. Maven fetches the files once. A missing program ends the process. */
export function kafkaClassPath(): string {
  requireProgram('java', 'Kafka and its load tools need Java 17 or later')
  const cache = process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache')
  const directory = join(cache, 'quorate-bench', `kafka-${kafkaVersion}`)
  const path = join(directory, 'class-path')
  if (existsSync(path)) {
    const classPath = readFileSync(path, 'utf8').trim()
    const isComplete = artifacts.every(([, name, version]) => classPath.includes(`${name}-${version}.jar`))
    if (isComplete && classPath.split(':').every((file) => existsSync(file))) return classPath
  }
  requireProgram('mvn', 'fetching Kafka needs Maven; or pass --class-path with the files of Kafka')
  mkdirSync(directory, { recursive: true })
  writeFileSync(join(directory, 'pom.xml'), projectFile())
  console.error(`fetching Kafka ${kafkaVersion} with Maven`)
  const goal = ['-q', 'dependency:build-classpath', `-Dmdep.outputFile=${path}`]
  execFileSync('mvn', goal, { cwd: directory, stdio: ['ignore', 2, 2] })
  return readFileSync(path, 'utf8').trim()
}

/** Runs a tool of Kafka and returns its output. Throws with the last lines if it fails or takes too long. */
export async function runJava(
  classPath: string,
  mainClass: string,
  options: readonly string[],
  timeoutMs: number,
): Promise<string> {
  const child = spawn('java', [toolHeap, '-cp', classPath, mainClass, ...options], {
    stdio: ['ignore', 'pipe', 'pipe'],
  })
  running.add(child)
  let output = ''
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding('utf8').on('data', (text: string) => {
      output += text
    })
  }
  let isLate = false
  const timer = setTimeout(() => {
    isLate = true
    if (child.pid !== undefined) killTree(child.pid)
  }, timeoutMs)
  const code = await new Promise<number | null>((resolve, reject) => {
    child.on('error', reject)
    child.on('close', resolve)
  })
  clearTimeout(timer)
  running.delete(child)
  if (code === 0) return output
  const cause = isLate ? `took more than ${timeoutMs} ms` : `ended with ${code}`
  throw new Error(`${mainClass} ${cause}:\n${output.split('\n').slice(-15).join('\n')}`)
}

const running = new Set<ChildProcess>()
process.on('exit', () => {
  for (const { pid } of running) if (pid !== undefined) killTree(pid)
})

function requireProgram(name: string, reason: string): void {
  try {
    execFileSync(name, ['-version'], { stdio: 'ignore' })
  } catch {
    console.error(`${name} was not found: ${reason}`)
    process.exit(1)
  }
}

function projectFile(): string {
  const dependencies = artifacts.map(
    ([group, artifact, version]) =>
      `<dependency><groupId>${group}</groupId><artifactId>${artifact}</artifactId><version>${version}</version></dependency>`,
  )
  return `<project xmlns="http://maven.apache.org/POM/4.0.0">
<modelVersion>4.0.0</modelVersion><groupId>bench</groupId><artifactId>kafka</artifactId><version>1</version>
<dependencies>
${dependencies.join('\n')}
</dependencies>
</project>
`
}
