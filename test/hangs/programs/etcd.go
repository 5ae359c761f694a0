// The Go client of etcd with its default retries and balancing, and a deadline of one second for each call.
// ../events.ts explains what it reports.
package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

const (
	pace         = 250 * time.Millisecond
	timeout      = time.Second
	leaseSeconds = 2
)

var (
	events *os.File
	client *clientv3.Client
)

func main() {
	var endpoints []string
	for _, host := range os.Args[2:] {
		endpoints = append(endpoints, host+":2379")
	}
	events = must(os.OpenFile(os.Args[1], os.O_WRONLY|os.O_APPEND, 0))
	client = must(clientv3.New(clientv3.Config{Endpoints: endpoints}))
	go repeat("etcd-go-history", put)
	go watch("etcd-go-history")
	go repeat("etcd-go-value", overwrite)
	go repeat("etcd-go-lease", awaitExpiry)
	// The lease of a lock, with its default TTL of a minute, outlives every fault.
	<-must(concurrency.NewSession(client)).Done()
	report("fatal", "etcd-go-lease", 0, "a session that was kept alive has ended")
	select {}
}

func repeat(lane string, step func(lane string, number int)) {
	for number := 1; ; number++ {
		step(lane, number)
		time.Sleep(pace)
	}
}

func put(lane string, number int) {
	write(lane, number, func(ctx context.Context) (any, error) {
		response, err := client.Put(ctx, lane, strconv.Itoa(number))
		if err != nil {
			return nil, err
		}
		return response.Header.Revision, nil
	})
}

func watch(lane string) {
	for response := range client.Watch(context.Background(), lane, clientv3.WithRev(1)) {
		for _, event := range response.Events {
			report("received", lane, must(strconv.Atoi(string(event.Kv.Value))), event.Kv.ModRevision)
		}
	}
	report("fatal", lane, 0, "the watch has ended")
}

func overwrite(lane string, number int) {
	if found, ok := read(lane, lane); ok {
		report("read", lane, found, "")
	}
	put(lane, number)
}

func awaitExpiry(lane string, number int) {
	key := fmt.Sprintf("%s/%d", lane, number)
	isCreated := write(lane, number, func(ctx context.Context) (any, error) {
		lease, err := client.Grant(ctx, leaseSeconds)
		if err == nil {
			_, err = client.Put(ctx, key, strconv.Itoa(number), clientv3.WithLease(lease.ID))
		}
		return "", err
	})
	for isCreated {
		time.Sleep(pace)
		readMs := time.Now().UnixMilli()
		found, ok := read(lane, key)
		if ok && found == 0 {
			report("expired", lane, number, "")
			return
		}
		if ok {
			report("present", lane, number, readMs)
		}
	}
}

// write calls send, which returns the position or an empty string.
func write(lane string, number int, send func(context.Context) (any, error)) bool {
	report("called", lane, number, "")
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	position, err := send(ctx)
	switch {
	case err == nil:
		report("acknowledged", lane, number, position)
	case isFatal(err):
		report("fatal", lane, number, err)
	default:
		report("failed", lane, number, err)
	}
	return err == nil
}

func read(lane, key string) (int, bool) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	response, err := client.Get(ctx, key)
	if err != nil && isFatal(err) {
		report("fatal", lane, 0, err)
	}
	if err != nil || len(response.Kvs) == 0 {
		return 0, err == nil
	}
	return must(strconv.Atoi(string(response.Kvs[0].Value))), true
}

func isFatal(err error) bool {
	code := status.Code(err)
	var known rpctypes.EtcdError
	if errors.As(err, &known) {
		code = known.Code()
	}
	return !errors.Is(err, context.DeadlineExceeded) && code != codes.Unavailable && code != codes.DeadlineExceeded
}

func report(kind, lane string, number int, detail any) {
	line := fmt.Sprintln(time.Now().UnixMilli(), kind, lane, number, detail)
	must(events.WriteString(strings.Join(strings.Fields(line), " ") + "\n"))
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}
