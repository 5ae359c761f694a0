/** The part of `--help` that all clients of a cluster share. */
export function connectionHelp(timeoutSeconds: number): string {
  return `  --endpoints HOST:PORT,...
        Client addresses of the cluster. One is enough for all three protocols (default: the variable QUORATE_ENDPOINTS, the
        current context, or this machine)
  --context NAME
        Take the addresses and credentials from this context; see quorate context --help
  --ca-file FILE, --cert-file FILE, --key-file FILE
        For servers with TLS: the CA that signed their certificate, and the certificate and key of this client
  --user NAME, --password-file FILE
        For a cluster with access control: the user, and a file whose first line is the password (or the variables QUORATE_USER
        and QUORATE_PASSWORD)
  --timeout DURATION
        How long to wait for a response, such as 500ms or 2m. A number means seconds (default: ${timeoutSeconds}s)
`
}

export const jsonHelp: string = `  --json
        Prints one JSON value per line
`
