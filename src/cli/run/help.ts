import { brokerHelp } from '../topics/help.ts'

export const runHelp: string = `Runs the program of quorate/streams that a file exports, in worker processes.
Works with Quorate and Kafka.

Usage:
  quorate run FILE [--workers N]                        as a stream, until Ctrl-C
  quorate run FILE --from yesterday --until today       as a batch job over a range of time
  quorate run FILE --job NAME                           as a batch job over all that its topics have now
  quorate run FILE --job NAME --cancel                  discard an unfinished job

The same command on further machines adds workers. A batch job publishes its output at its end, all at once. After Ctrl-C or a
crash, the same command resumes it; after its end, the same command does nothing.

  --workers N
        Number of processes (default: 1)
  --restarts N
        Give up when a worker has died more often than this without running for a minute (default: 10)
  --partitions N
        Of the internal topics, at the first start: so many workers can share a keyed operator (default: as the largest source)
  --state-dir PATH
        Where workers keep a copy of their state (default: ./quorate.state)
  --state-in-memory
        Keep that copy in memory instead
  --job NAME
        The name of a batch job (default with --until: the range of time)
  --from TIME, --until TIME
        Only records with timestamps in this range: yesterday, today, a day such as 2026-12-24 (all from midnight UTC), or a
        time with its zone such as 2026-12-24T08:00Z
  --deleted-are-older
        You know that the records which the topics have lost are older than --from. Otherwise the job must find that out, or fails
  --offsets TOPIC:PARTITION:START-END
        Of this topic, only these offsets, without END. Can be given several times
  --keys TOPIC=PREFIX, --revision N
        Read the keys with this prefix in place of the topic, at this revision (default: the current one)
  --schema-registry URL,...
        Another registry than that of the endpoints. A URL may have USER:PASSWORD@
  --json
        Prints the result of a batch job as JSON
${brokerHelp}
Exit codes: 0 the stream was stopped or the job is published, 1 failed or unfinished, 2 wrong flag or file.
`
