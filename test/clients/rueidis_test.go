package clients

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"strconv"
	"time"

	"github.com/redis/rueidis"

	"github.com/redoubtdb/redoubt/test/testenv"
)

// asRueidis is the first argument of a test program that is to be the application with rueidis.
const asRueidis = "rueidis"

// asRueidisWorkers is the same for runRueidisWorkers.
const asRueidisWorkers = "rueidis-workers"

// runRueidisWorkers is the counting application with rueidis, which detects cluster mode by itself.
func runRueidisWorkers(config string) error {
	var s settings
	if err := json.Unmarshal([]byte(config), &s); err != nil {
		return err
	}
	client, err := rueidis.NewClient(rueidis.ClientOption{InitAddress: []string{local(s.Port)}, Username: s.Username, Password: s.Password})
	if err != nil {
		return err
	}
	ctx := context.Background()
	s.runWorkers(
		func(key string) (int64, error) { return client.Do(ctx, client.B().Incr().Key(key).Build()).AsInt64() },
		func(key string) (int64, error) { return client.Do(ctx, client.B().Get().Key(key).Build()).AsInt64() })
	return nil
}

// runRueidis has rueidis, with its defaults, keep values that another client changes.
func runRueidis(config string) error {
	var s jobSettings
	if err := json.Unmarshal([]byte(config), &s); err != nil {
		return err
	}
	o := rueidis.ClientOption{InitAddress: []string{net.JoinHostPort(s.Host, strconv.Itoa(s.Port))}, Username: s.Username, Password: s.Password}
	reader, err := rueidis.NewClient(o)
	if err != nil {
		return err
	}
	defer reader.Close()
	writer, err := rueidis.NewClient(o)
	if err != nil {
		return err
	}
	defer writer.Close()
	ctx, cancel := context.WithTimeout(context.Background(), testenv.Patience)
	defer cancel()
	hits := 0
	for i := range 100 {
		want := strconv.Itoa(i)
		if err := writer.Do(ctx, writer.B().Set().Key("kept").Value(want).Build()).Error(); err != nil {
			return err
		}
		for {
			r := reader.DoCache(ctx, reader.B().Get().Key("kept").Cache(), time.Minute)
			got, err := r.ToString()
			if err != nil {
				return err
			}
			if r.IsCacheHit() {
				hits++
			}
			if got == want && r.IsCacheHit() {
				break
			}
		}
	}
	if hits < 100 {
		return fmt.Errorf("%d values came from the cache", hits)
	}
	fmt.Println("ok")
	return nil
}
