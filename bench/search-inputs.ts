// The texts, embeddings and peers of the search rows. The first run fetches or makes them, and keeps them in the user's cache.
import { execFileSync } from 'node:child_process'
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  statSync,
} from 'node:fs'
import { homedir } from 'node:os'
import { join } from 'node:path'
import { gunzipSync } from 'node:zlib'

export const hnswlibVersion = '0.8.0'
export const dimensions = 384
export const vectorBytes: number = 4 * dimensions

const cache = join(process.env.XDG_CACHE_HOME ?? join(homedir(), '.cache'), 'quorate-bench')
const scripts = join(import.meta.dirname, 'embeddings')
const pythonPackages = [
  `hnswlib==${hnswlibVersion}`,
  'huggingface_hub==2.10.0',
  'numpy==2.6.0',
  'onnxruntime==1.32.0',
  'tokenizers==1.0.1',
]
const passageWordCount = 24

/** Returns the path and the version of Debian's RediSearch. */
export function rediSearchModule(): { path: string; version: string } {
  const directory = debianPackage('redis-redisearch')
  const version = execFileSync('dpkg-deb', ['-f', archiveIn(directory), 'Version'], {
    encoding: 'utf8',
  }).trim()
  return { path: join(directory, 'usr/lib/redis/modules/redisearch.so'), version }
}

/** Returns a function for `count` passages that are spread evenly over a dictionary. More than about 225,000 overlap. */
export function dictionaryPassages(count: number): (number: number) => string {
  const path = join(debianPackage('dict-gcide'), 'usr/share/dictd/gcide.dict.dz')
  const text = gunzipSync(readFileSync(path)).toString('latin1')
  const stride = text.length / (count + passageWordCount)
  return (number) => {
    const word = /\b[A-Za-z]+/g
    word.lastIndex = Math.floor(number * stride)
    return Array.from({ length: passageWordCount }, () => word.exec(text)?.[0] ?? '').join(' ')
  }
}

/** Returns the path of a file with at least `count` embeddings from all-MiniLM-L6-v2. */
export function embeddingsFile(count: number): string {
  const path = join(cache, 'all-MiniLM-L6-v2.f32')
  if (existsSync(path) && statSync(path).size >= count * vectorBytes) return path
  const packages = execFileSync('apt-cache', ['dumpavail'], { encoding: 'utf8', maxBuffer: 2 ** 29 })
  const input = packages.match(/(?<=^Description: ).*/gm)?.join('\n')
  if (input === undefined) throw new Error('apt-cache dumpavail lists no package: run apt-get update')
  const wordnet = join(debianPackage('wordnet-base'), 'usr/share/wordnet')
  const args = pythonArguments('embed.py', wordnet, count, `${path}.part`)
  execFileSync('env', args, { input, stdio: ['pipe', 2, 2] })
  renameSync(`${path}.part`, path)
  return path
}

/** Returns the arguments of `env` that run a script. Its directory chooses Python 3.14, the last with onnxruntime. */
export function pythonArguments(script: string, ...args: readonly (string | number)[]): string[] {
  const target = cached(`python-${pythonPackages.join('-').replaceAll('==', '-')}`, (directory) => {
    const install = ['-m', 'pip', 'install', '-q', ...pythonPackages, '--target', directory]
    execFileSync('python3', install, { cwd: scripts, stdio: ['ignore', 2, 2] })
  })
  return ['-C', scripts, `PYTHONPATH=${target}`, 'python3', script, ...args.map(String)]
}

/** Returns a directory with the files of a package, which it does not install. */
function debianPackage(name: string): string {
  return cached(name, (directory) => {
    execFileSync('apt-get', ['download', '-q', name], { cwd: directory, stdio: ['ignore', 2, 2] })
    execFileSync('dpkg-deb', ['-x', archiveIn(directory), directory])
  })
}

function archiveIn(directory: string): string {
  return join(directory, readdirSync(directory).find((name) => name.endsWith('.deb')) ?? 'missing.deb')
}

/** Returns a directory of the cache. It gets its name only when `fill` has succeeded. */
function cached(name: string, fill: (directory: string) => void): string {
  const path = join(cache, name)
  if (existsSync(path)) return path
  mkdirSync(cache, { recursive: true })
  const directory = mkdtempSync(`${path}-`)
  try {
    fill(directory)
    renameSync(directory, path)
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
  return path
}
