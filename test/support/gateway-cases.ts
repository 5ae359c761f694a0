// Runs the case files of src/etcd/gateway/testdata: each command is an HTTP request, and its output is the response. The same
// files run against Quorate's gateway (npm test) and against a real etcd (tools/compare-with-etcd.ts).
//
//   POST /v3/kv/put {"key": "YQ=="}     a request; the body is the rest of the line, as it is
//   POST /v3/kv/put @Grpc-Timeout=1S    a request with a header and no body
//   open w /v3/watch {"a": 1}           a request whose answer stays open
//   begin w /v3/watch {"a": 1}          a request whose body stays open, too
//   send w {"a": 1}                     more of that body
//   end w / cancel w                    the end of that body / of the connection
//
// The output of each command ends with the lines that have arrived on open requests. A header with all fields is printed as H7,
// where 7 is its revision: ids and term differ between clusters. Of an error, only the fields of etcd 3.6 are printed.
import http from 'node:http'
import type { CaseCommand, CaseHandler } from './testdata.ts'

interface OpenRequest {
  readonly request: http.ClientRequest
  text: string
}

/** `settle` resolves when all expected messages have arrived on open requests. */
export function createGatewayCaseHandler(
  startServer: () => Promise<string>,
  settle: (url: string) => Promise<void>,
): CaseHandler {
  const open = new Map<string, OpenRequest>()
  let server: Promise<string> | undefined
  const act = async ({ name, args }: CaseCommand): Promise<string[]> => {
    server ??= startServer()
    const url = await server
    const headers = Object.fromEntries(
      args.filter((arg) => arg.startsWith('@')).map((arg) => arg.slice(1).split('=')),
    )
    const [first = '', ...rest] = args.filter((arg) => !arg.startsWith('@'))
    const one = open.get(first)
    if (name === 'open' || name === 'begin') {
      const [path = '', ...body] = rest
      open.set(first, openRequest(`${url}${path}`, headers, body.join(' ')))
      if (name === 'open') open.get(first)?.request.end()
    } else if (name === 'send') one?.request.write(rest.join(' '))
    else if (name === 'end') one?.request.end()
    else if (name === 'cancel') one?.request.destroy()
    else {
      const response = await fetch(`${url}${first}`, {
        method: name,
        headers,
        ...(rest.length > 0 && { body: rest.join(' ') }),
      })
      // In some builds, Go's protobuf library writes a no-break space after "proto:".
      const text = (await response.text()).replaceAll('\u00a0', ' ')
      return [`${response.status} ${printLines(text)}`]
    }
    return []
  }
  return async (command) => {
    const output = await act(command)
    if (open.size > 0 && server !== undefined) await settle(await server)
    for (const [name, one] of open) {
      if (one.text !== '')
        output.push(
          ...printLines(one.text)
            .split('\n')
            .map((line) => `${name} < ${line}`),
        )
      one.text = ''
    }
    return output.join('\n')
  }
}

function openRequest(url: string, headers: Record<string, string>, body: string): OpenRequest {
  const request = http.request(url, { method: 'POST', headers, agent: false })
  const one: OpenRequest = { request, text: '' }
  request.on('response', (response) => {
    if (response.statusCode !== 200) one.text += `${response.statusCode}\n`
    response.on('data', (chunk: Buffer) => {
      one.text += chunk.toString()
    })
    response.on('end', () => {
      one.text += 'ended\n'
    })
    response.on('error', () => undefined)
  })
  request.on('error', () => undefined)
  request.write(body)
  return one
}

function printLines(text: string): string {
  return text
    .trimEnd()
    .split('\n')
    .map((line) => (line.startsWith('{') ? printValue(JSON.parse(line)) : line))
    .join('\n')
}

function printValue(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(printValue).join(', ')}]`
  if (typeof value !== 'object' || value === null) return JSON.stringify(value)
  const fields = value as Readonly<Record<string, unknown>>
  const { code, message } = fields
  if (code !== undefined && message !== undefined)
    return `{"code": ${code}, "message": ${JSON.stringify(message)}}`
  if (['cluster_id', 'member_id', 'raft_term'].every((name) => name in fields))
    return `H${fields.revision ?? 0}`
  return `{${Object.entries(fields)
    .map(([name, own]) => `"${name}": ${printValue(own)}`)
    .join(', ')}}`
}
