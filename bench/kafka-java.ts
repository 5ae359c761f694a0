// Apache Kafka, its load tools and other programs in Java, from Maven's repository.
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { homedir } from 'node:os'
import { basename, join } from 'node:path'
import { killTree } from '../test/support/processes.ts'

export const kafkaVersion: string = process.env.KAFKA_VERSION ?? '4.2.0'
/** The broker is compiled against log4j, but does not name it as a dependency. */
const log4jVersion = '2.25.3'
export const toolHeap = '-Xmx512m'
/** Options of `java` for a program that ends within seconds, where the optimizing compiler only costs time. */
export const briefJava: readonly string[] = ['-Xmx256m', '-XX:TieredStopAtLevel=1', '-XX:+UseSerialGC']

/** Returns the class path of Kafka with its tools, and with these further artifacts of the project. */
export function kafkaClassPath(...extras: readonly string[]): string {
  return mavenClassPath(['kafka', ...extras, kafkaVersion].join('-'), [
    ...['kafka_2.13', 'kafka-tools', ...extras].map((name) => `org.apache.kafka:${name}:${kafkaVersion}`),
    ...['api', 'core', 'slf4j-impl'].map((name) => `org.apache.logging.log4j:log4j-${name}:${log4jVersion}`),
  ])
}

/** Returns the class path of Kafka Streams, which logs to standard error. */
export function kafkaStreamsClassPath(): string {
  const artifacts = [`org.apache.kafka:kafka-streams:${kafkaVersion}`, 'org.slf4j:slf4j-simple:1.7.36']
  return mavenClassPath('kafka-streams', artifacts)
}

/** Each artifact is GROUP:NAME:VERSION. Maven fetches the files once. A missing program ends the process. */
export function mavenClassPath(name: string, artifacts: readonly string[]): string {
  requireProgram('java', `${name} needs Java 25 or later`)
  const cache = process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache')
  const directory = join(cache, 'quorate-bench', name)
  const path = join(directory, 'class-path')
  if (existsSync(path)) {
    const classPath = readFileSync(path, 'utf8').trim()
    const isComplete = artifacts.every((each) =>
      classPath.includes(`${each.split(':').slice(1).join('-')}.jar`),
    )
    if (isComplete && classPath.split(':').every((file) => existsSync(file))) return classPath
  }
  requireProgram('mvn', `fetching ${name} needs Maven`)
  mkdirSync(directory, { recursive: true })
  writeFileSync(join(directory, 'pom.xml'), projectFile(artifacts))
  console.error(`fetching ${name} with Maven`)
  const goal = ['-q', 'dependency:build-classpath', `-Dmdep.outputFile=${path}`]
  execFileSync('mvn', goal, { cwd: directory, stdio: ['ignore', 2, 2] })
  return readFileSync(path, 'utf8').trim()
}

/** Compiles a file into the directory, and returns the arguments with which `java` runs its class. */
export function compileJava(classPath: string, source: string, directory: string): string[] {
  execFileSync('javac', [
    '-J-XX:TieredStopAtLevel=1',
    '-proc:none',
    '-cp',
    classPath,
    '-d',
    directory,
    source,
  ])
  return ['-cp', `${directory}:${classPath}`, basename(source, '.java')]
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

function projectFile(artifacts: readonly string[]): string {
  const dependencies = artifacts
    .map((each) => each.split(':'))
    .map(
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
