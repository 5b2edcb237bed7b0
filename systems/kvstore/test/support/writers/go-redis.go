// A writer (../writer.ts) with go-redis.
package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"time"

	"github.com/redis/go-redis/v9"
)

// A write that times out is sent again, so a busy machine must not reach this.
const timeout = 10 * time.Second

func connect(mode, address string) redis.Cmdable {
	switch mode {
	case "cluster":
		return redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{address}, ReadTimeout: timeout})
	case "sentinel":
		return redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: []string{address}, ReadTimeout: timeout})
	default:
		return redis.NewClient(&redis.Options{Addr: address, ReadTimeout: timeout})
	}
}

func main() {
	client, prefix := connect(os.Args[1], net.JoinHostPort(os.Args[2], os.Args[3])), os.Args[4]
	for n := 0; ; n++ {
		if err := client.RPush(context.Background(), fmt.Sprintf("%s{%d}", prefix, n%4), n).Err(); err != nil {
			fmt.Println("error", n, err)
		} else {
			fmt.Println("ok", n)
		}
		time.Sleep(20 * time.Millisecond)
	}
}
