package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"sync"
)

// listeners subscribes so many connections to a channel and reads what they are sent. leave ends them.
func listeners(ctx context.Context, addr, channel string, n int) (leave func(), err error) {
	var wg sync.WaitGroup
	var conns []net.Conn
	leave = func() {
		for _, nc := range conns {
			nc.Close()
		}
		wg.Wait()
	}
	for range n {
		nc, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", addr)
		if err != nil {
			return leave, err
		}
		conns = append(conns, nc)
		if _, err := nc.Write(appendCommand(nil, "SUBSCRIBE", []byte(channel))); err != nil {
			return leave, err
		}
		r := bufio.NewReader(nc)
		if line, err := r.ReadString('\n'); err != nil || line != "*3\r\n" {
			return leave, fmt.Errorf("SUBSCRIBE: %q, %w", line, err)
		}
		wg.Go(func() { _, _ = io.Copy(io.Discard, r) })
	}
	return leave, nil
}
