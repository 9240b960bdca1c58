package node

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/data/command/commandtest"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// A node tells its rates without being asked again and again.
func TestRatesInInfo(t *testing.T) {
	n := startNode(t, nil)
	c := commandtest.Dial(t, n.Addr())
	testenv.Eventually(t, testenv.Patience, "INFO tells of rates", func(context.Context) error {
		for range 100 {
			c.Do("PING")
		}
		info := string(c.Do("INFO", "stats"))
		if strings.Contains(info, "instantaneous_ops_per_sec:0\r\n") || strings.Contains(info, "instantaneous_input_kbps:0.00\r\n") ||
			strings.Contains(info, "instantaneous_output_kbps:0.00\r\n") {
			return errors.New(info)
		}
		return nil
	})
}
