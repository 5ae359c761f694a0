// The report that a member gives at its client URLs, where it may be in reach while its peer port is not.
import { formatId, isQuorateError, type NodeId, parseShaped } from '../../base/util/index.ts'

/** The body of `GET /direct-report`, as JSON. It needs no login. */
export interface DirectReport {
  readonly clusterId: string
  readonly memberId: string
  readonly needsLogin: boolean
  /** The member has acknowledged always-writable Redis writes since its start, and no other has confirmed the last one. */
  readonly hasUnreplicatedWrites: boolean
}

/** Resolves with the body of a short response with the status 200, and otherwise with undefined. */
export type HttpGet = (clientUrl: string, path: string, timeoutMs: number) => Promise<string | undefined>

export const directReportPath = '/direct-report'
const responseMsMax = 900
const urlsMax = 4

export async function fetchDirectReport(
  httpGet: HttpGet,
  clusterId: bigint,
  { id, clientUrls }: { readonly id: NodeId; readonly clientUrls: readonly string[] },
): Promise<DirectReport | undefined> {
  const urls = clientUrls.slice(0, urlsMax)
  const texts = await Promise.all(urls.map((url) => httpGet(url, directReportPath, responseMsMax)))
  // A URL such as that of localhost may lead to another node.
  return texts
    .map(parseReport)
    .find((report) => report?.memberId === formatId(id) && report.clusterId === formatId(clusterId))
}

function parseReport(text: string | undefined): DirectReport | undefined {
  if (text === undefined) return undefined
  try {
    return parseShaped<DirectReport>(text, { clusterId: 'string', memberId: 'string' }, 'direct report')
  } catch (error) {
    if (!isQuorateError(error)) throw error
    return undefined
  }
}
