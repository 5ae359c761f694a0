// A client of ../sentinel.ts.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

func main() {
	authority, err := os.ReadFile(os.Getenv("CA_FILE"))
	if err != nil {
		panic(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(authority)
	var sentinels []string
	for _, port := range strings.Split(os.Getenv("SENTINEL_PORTS"), ",") {
		sentinels = append(sentinels, "127.0.0.1:"+port)
	}
	client := redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName:       "orders",
		SentinelAddrs:    sentinels,
		SentinelUsername: "finder",
		SentinelPassword: "paper",
		Username:         "shop",
		Password:         "pencil",
		TLSConfig:        &tls.Config{RootCAs: roots},
	})
	for number := 1; ; number++ {
		if err := client.SAdd(context.Background(), os.Getenv("DONE_KEY"), number).Err(); err != nil {
			fmt.Println(err)
		} else {
			fmt.Println("acknowledged", number)
		}
		time.Sleep(50 * time.Millisecond)
	}
}
