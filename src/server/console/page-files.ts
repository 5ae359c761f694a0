import { readFile, stat } from 'node:fs/promises'
import type { IncomingMessage, ServerResponse } from 'node:http'
import { dirname, join } from 'node:path'
import { promisify } from 'node:util'
import { gzip } from 'node:zlib'

const compress = promisify(gzip)

/** The files of the console by path, as tools/build.mjs makes them. */
const files: ReadonlyMap<string, { readonly name: string; readonly type: string }> = new Map([
  ['/', { name: 'index.html', type: 'text/html; charset=utf-8' }],
  ['/page/main.js', { name: 'main.js', type: 'text/javascript; charset=utf-8' }],
  ['/page/main.css', { name: 'main.css', type: 'text/css; charset=utf-8' }],
  ['/page/icon.svg', { name: 'icon.svg', type: 'image/svg+xml' }],
  // The playground page names its files by relative paths, because it also works without a server.
  ['/patterns', { name: 'patterns.html', type: 'text/html; charset=utf-8' }],
  ['/patterns.js', { name: 'patterns.js', type: 'text/javascript; charset=utf-8' }],
  ['/patterns.css', { name: 'patterns.css', type: 'text/css; charset=utf-8' }],
  ['/icon.svg', { name: 'icon.svg', type: 'image/svg+xml' }],
])

export function isPageFile(path: string): boolean {
  return files.has(path)
}

/** Sends a file. It is read each time, because nearly every node runs without an open page. */
export async function sendFile(
  path: string,
  request: IncomingMessage,
  response: ServerResponse,
): Promise<void> {
  const file = files.get(path)
  const found = file && (await findFile(file.name))
  if (found === undefined) {
    response.writeHead(404, { 'content-type': 'text/plain; charset=utf-8' })
    response.end(
      'The files of the page are not installed beside this program. In a checkout, run "npm run build".\n',
    )
    return
  }
  response.setHeader('cache-control', 'no-cache')
  response.setHeader('etag', found.tag)
  if (request.headers['if-none-match'] === found.tag) {
    response.writeHead(304).end()
    return
  }
  response.setHeader('vary', 'accept-encoding')
  let content = await readFile(found.path)
  if (/\bgzip\b/.test(request.headers['accept-encoding'] ?? '')) {
    content = await compress(content)
    response.setHeader('content-encoding', 'gzip')
  }
  response.writeHead(200, { 'content-type': file?.type, 'content-length': content.length })
  response.end(request.method === 'HEAD' ? undefined : content)
}

/** Beside the bundled program, or in `dist` when the sources run as they are. */
async function findFile(name: string): Promise<{ path: string; tag: string } | undefined> {
  for (const folder of ['page', '../../../dist/page']) {
    const path = join(dirname(import.meta.filename), folder, name)
    const { mtimeMs, size } = (await stat(path).catch(() => undefined)) ?? {}
    if (size !== undefined) return { path, tag: `"${size}-${mtimeMs}"` }
  }
  return undefined
}
