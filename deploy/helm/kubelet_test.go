//go:build kube

package helm

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redoubtdb/redoubt/internal/test/testenv"
)

// kubelet runs the pods that the scheduler has placed, and reports how they fare. It works
// while the test waits in until.
type kubelet struct {
	t     *testing.T
	plane *plane
	host  *host
	pods  map[string]*placed // by name
	count int                // of pods ever started
	// endpoints are where the primary's Service leads, as kube-proxy would know it.
	endpoints atomic.Pointer[[]string]
}

type placed struct {
	*pod
	ip        string // is reported and never dialled: Kubernetes refuses loopback addresses
	isReady   string // as last reported
	termAt    time.Time
	signalled bool
}

func (k *kubelet) until(what string, done func() bool) {
	k.t.Helper()
	tick := time.NewTicker(250 * time.Millisecond)
	defer tick.Stop()
	for end := time.Now().Add(patience); !done(); <-tick.C {
		if time.Now().After(end) {
			k.t.Fatalf("waited in vain for %s", what)
		}
		for _, o := range k.plane.list("Pod") {
			if o.Spec.NodeName != "" {
				k.sync(o)
			}
		}
		k.route()
	}
}

func (k *kubelet) sync(o object) {
	name := o.Metadata.Name
	p, path, deleted := k.pods[name], inNamespace+"/pods/"+name, o.Metadata.DeletionTimestamp != ""
	switch {
	case deleted && (p == nil || !p.Running()):
		must(k.t, k.plane.call("DELETE", path+"?gracePeriodSeconds=0", "", nil))
		delete(k.pods, name)
		return
	case deleted && p.termAt.IsZero():
		p.termAt = time.Now().Add(time.Duration(o.Spec.Containers[0].Lifecycle.PreStop.Sleep.Seconds) * time.Second)
	case deleted && !p.signalled && time.Now().After(p.termAt):
		p.signalled = true
		must(k.t, syscall.Kill(p.PID(), syscall.SIGTERM))
	case p != nil && !p.Running() && o.Spec.RestartPolicy == "Never":
		k.reportExit(p, "state", map[bool]string{true: "Succeeded", false: "Failed"}[p.Wait(patience) == 0])
		return
	case p != nil && !p.Running() && strings.Contains(p.Log(), "the shard was removed"):
		k.reportExit(p, "lastState", "Running")
		return
	case p == nil:
		for _, kind := range []string{"Secret", "ConfigMap", "Service"} {
			for _, o := range k.plane.list(kind) {
				k.host.objects.add(o)
			}
		}
		k.count++
		p = &placed{pod: k.host.start(o), ip: fmt.Sprint("192.0.2.", k.count)}
		k.pods[name] = p
	}
	ctx, cancel := context.WithTimeout(k.t.Context(), 2*time.Second)
	defer cancel()
	ready := "False"
	if p.ready(ctx) == nil {
		ready = "True"
	}
	if ready != p.isReady {
		p.isReady = ready
		must(k.t, k.plane.call("PATCH", path+"/status", fmt.Sprintf(`{"status": {"phase": "Running", "podIP": %q,
			"conditions": [{"type": "Ready", "status": %q, "lastTransitionTime": %q}]}}`, p.ip, ready, time.Now().Format(time.RFC3339)), nil))
	}
}

// reportExit reports a container that has exited, once. state is "lastState" if a kubelet would restart it.
func (k *kubelet) reportExit(p *placed, state, phase string) {
	if p.isReady == "exited" {
		return
	}
	p.isReady = "exited"
	message, err := json.Marshal(terminationMessage(p.pod))
	must(k.t, err)
	must(k.t, k.plane.call("PATCH", inNamespace+"/pods/"+p.Metadata.Name+"/status", fmt.Sprintf(`{"status": {"phase": %q,
		"conditions": [{"type": "Ready", "status": "False"}],
		"containerStatuses": [{"name": %q, %q: {"terminated": {"exitCode": %d, "message": %s}}}]}}`,
		phase, p.Spec.Containers[0].Name, state, p.Wait(patience), message), nil))
}

func (k *kubelet) route() {
	var list struct {
		Items []struct {
			Endpoints []struct {
				Conditions struct{ Ready bool }
				TargetRef  reference
			}
		}
	}
	must(k.t, k.plane.call("GET", "/apis/discovery.k8s.io/v1/endpointslices?labelSelector=kubernetes.io/service-name%3Dshop-redoubt", "", &list))
	var addrs []string
	for _, slice := range list.Items {
		for _, e := range slice.Endpoints {
			if p := k.pods[e.TargetRef.Name]; p != nil && e.Conditions.Ready {
				addrs = append(addrs, k.host.through("shop-redoubt", p.pod))
			}
		}
	}
	k.endpoints.Store(&addrs)
}

// serving are a component's pods that are ready and not told to go.
func (k *kubelet) serving(component string) (pods []*pod) {
	for _, p := range k.pods {
		if p.Metadata.Labels["app.kubernetes.io/component"] == component && p.isReady == "True" && p.termAt.IsZero() {
			pods = append(pods, p.pod)
		}
	}
	return pods
}

// try runs helm or kubectl against the plane.
func (k *kubelet) try(program string, args ...string) (output string, ok bool) {
	k.t.Helper()
	p := testenv.Start(k.t, testenv.Command{
		Name: program, Path: testenv.Tool(k.t, program), Args: append(args, "--kubeconfig", k.plane.kubeconfig), Dir: ".",
		Env: []string{"HOME=" + k.host.dir, "HELM_KUBEAPISERVER=" + k.plane.url},
	})
	k.until(program+" "+args[0], func() bool { return !p.Running() })
	return p.Log(), p.Wait(patience) == 0
}

func (k *kubelet) run(program string, args ...string) string {
	k.t.Helper()
	out, ok := k.try(program, args...)
	if !ok {
		k.t.Fatalf("%s %s: %s", program, strings.Join(args, " "), out)
	}
	return out
}
