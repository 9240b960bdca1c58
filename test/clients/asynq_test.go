package clients

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"os"
	"strconv"
	"time"

	"github.com/hibiken/asynq"
)

// asAsynq is the first argument of a test program that is to be the application with asynq.
const asAsynq = "asynq"

func asynqAt(at endpoint) asynq.RedisClientOpt {
	return asynq.RedisClientOpt{Addr: net.JoinHostPort(at.Host, strconv.Itoa(at.Port)), Username: username, Password: password}
}

// heldByAsynq are the jobs whose worker did not hear that it has them, or could not say that it is done. They
// are given out again after 30 s to 90 s.
func heldByAsynq(at endpoint) (map[string]bool, error) {
	in := asynq.NewInspector(asynqAt(at))
	defer in.Close()
	active, err := in.ListActiveTasks("default", asynq.PageSize(1000))
	held := map[string]bool{}
	for _, t := range active {
		held[string(t.Payload)] = true
	}
	return held, err
}

// runAsynq is the application with asynq: it adds jobs until it is told to stop, and works them off.
func runAsynq(config string) error {
	var s jobSettings
	if err := json.Unmarshal([]byte(config), &s); err != nil {
		return err
	}
	at := asynqAt(s.endpoint)
	server := asynq.NewServer(at, asynq.Config{
		Concurrency: 4, LogLevel: asynq.FatalLevel, DelayedTaskCheckInterval: 500 * time.Millisecond,
		RetryDelayFunc: func(int, error, *asynq.Task) time.Duration { return 200 * time.Millisecond },
	})
	if err := server.Start(asynq.HandlerFunc(workAsynq)); err != nil {
		return err
	}
	client := asynq.NewClient(at)
	for id := 0; ; id++ {
		if _, err := os.Stat(s.Stop); err == nil {
			break
		}
		kind := s.Kinds[id%len(s.Kinds)]
		var o []asynq.Option
		if kind == jobLater {
			o = append(o, asynq.ProcessIn(time.Duration(s.LaterMs)*time.Millisecond))
		}
		if _, err := client.Enqueue(asynq.NewTask(kind, []byte(strconv.Itoa(id))), o...); err != nil {
			fmt.Println("error", err)
		} else {
			fmt.Println("queued", id)
		}
		time.Sleep(time.Duration(s.PauseMs) * time.Millisecond)
	}
	fmt.Println("stopped all")
	select {} // works on until it is killed
}

func workAsynq(ctx context.Context, t *asynq.Task) error {
	if tried, _ := asynq.GetRetryCount(ctx); t.Type() == jobFails && tried == 0 {
		return errors.New("the first try")
	}
	fmt.Printf("done %s\n", t.Payload())
	return nil
}
