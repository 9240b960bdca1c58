package helm

import (
	"context"
	"encoding/base64"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

// host stands in for kubelet, container runtime and DNS. It runs a pod's command with its variables
// and files, and changes only where things are: a mount becomes a folder of the test, and a
// container's or a Service's port a free one of 127.0.0.1. It is for the test's own goroutine.
type host struct {
	t       *testing.T
	dir     string
	objects objects        // what pods refer to
	ports   map[string]int // by "pod/port's name"
	image   string         // the redoubt program of new pods; "": this version
}

func newHost(t *testing.T, all objects) *host {
	return &host{t: t, dir: t.TempDir(), objects: all, ports: map[string]int{}}
}

// pod is one that was started.
type pod struct {
	object
	*testenv.Process
	env   []string
	probe string // URL
}

func (h *host) port(pod, name string) int {
	if h.ports[pod+"/"+name] == 0 {
		h.ports[pod+"/"+name] = testenv.FreePort(h.t)
	}
	return h.ports[pod+"/"+name]
}

func (h *host) addr(pod, name string) string { return fmt.Sprint("127.0.0.1:", h.port(pod, name)) }

// through is where a Service brings the clients that it sends to p.
func (h *host) through(service string, p *pod) string {
	h.t.Helper()
	s := h.objects.get(h.t, "Service/"+service)
	if !s.selects(p.object) {
		h.t.Fatalf("%s does not lead to %s", service, p.Metadata.Name)
	}
	return h.addr(p.Metadata.Name, s.Spec.Ports[0].TargetPort)
}

func (h *host) start(o object) *pod {
	h.t.Helper()
	name, c := o.Metadata.Name, o.Spec.Containers[0]
	h.mount(o)
	p := &pod{object: o, env: []string{"AWS_EC2_METADATA_DISABLED=true"}}
	var references, args []string
	for key, value := range h.variables(o) {
		p.env = append(p.env, key+"="+h.localize(o, value))
		references = append(references, "$("+key+")", value)
	}
	for _, arg := range c.Args {
		args = append(args, h.localize(o, strings.NewReplacer(references...).Replace(arg)))
	}
	program := "redoubt" // the image's entry point
	if len(c.Command) > 0 {
		program = strings.TrimPrefix(c.Command[0], "/usr/bin/")
	}
	p.probe = "http://" + h.addr(name, c.ReadinessProbe.HTTPGet.Port) + c.ReadinessProbe.HTTPGet.Path
	p.Process = testenv.Start(h.t, testenv.Command{Name: name, Path: h.program(program), Args: args, Env: p.env, Forbid: testenv.RedoubtForbid})
	return p
}

func (h *host) program(name string) string {
	if name == "redoubt" && h.image != "" {
		return h.image
	}
	if name == "redoubt" {
		return testenv.Redoubt(h.t)
	}
	return testenv.Tool(h.t, name)
}

// exec is `kubectl exec`.
func (h *host) exec(p *pod, program string, args ...string) (string, error) {
	out, code, err := testenv.Run(h.t.Context(), testenv.Command{Name: program, Path: h.program(program), Args: args, Env: p.env})
	if err == nil && code != 0 {
		err = fmt.Errorf("%s %v in %s: %s", program, args, p.Metadata.Name, out)
	}
	return out, err
}

func (h *host) variables(o object) map[string]string {
	c, vars := o.Spec.Containers[0], map[string]string{}
	for _, from := range c.EnvFrom {
		var data map[string]string
		if from.SecretRef.Name != "" {
			data = h.secret(from.SecretRef.Name)
		} else {
			data = h.objects.get(h.t, "ConfigMap/"+from.ConfigMapRef.Name).Data
		}
		maps.Copy(vars, data)
	}
	for _, e := range c.Env {
		switch from := e.ValueFrom; {
		case from.SecretKeyRef.Name != "":
			vars[e.Name] = h.secret(from.SecretKeyRef.Name)[from.SecretKeyRef.Key]
		case from.FieldRef.FieldPath != "":
			vars[e.Name] = h.field(o, from.FieldRef.FieldPath)
		default:
			vars[e.Name] = e.Value
		}
	}
	return vars
}

func (h *host) field(o object, path string) string {
	switch field, key, _ := strings.Cut(strings.TrimSuffix(path, "']"), "['"); field {
	case "metadata.name":
		return o.Metadata.Name
	case "metadata.labels":
		return o.Metadata.Labels[key]
	case "metadata.annotations":
		return o.Metadata.Annotations[key]
	case "status.podIP":
		return "127.0.0.1"
	}
	h.t.Fatalf("the tests do not know the field %s", path)
	return ""
}

func (h *host) secret(name string) map[string]string {
	data := map[string]string{}
	for key, value := range h.objects.get(h.t, "Secret/"+name).Data {
		b, err := base64.StdEncoding.DecodeString(value)
		must(h.t, err)
		data[key] = string(b)
	}
	return data
}

// volume is the folder of a pod's volume. The next pod of the same name finds what is in it.
func (h *host) volume(pod, name string) string { return filepath.Join(h.dir, pod, name) }

func (h *host) mount(o object) {
	for _, v := range o.Spec.Volumes {
		files := map[string]string{}
		if v.Secret.SecretName != "" {
			files = h.secret(v.Secret.SecretName)
		}
		for _, item := range v.DownwardAPI.Items {
			files[item.Path] = h.localize(o, h.field(o, item.FieldRef.FieldPath))
		}
		dir := h.volume(o.Metadata.Name, v.Name)
		must(h.t, os.MkdirAll(dir, 0o700))
		for name, content := range files {
			must(h.t, os.WriteFile(filepath.Join(dir, name), []byte(content), 0o644))
		}
	}
}

var serviceAddress = regexp.MustCompile(`([\w-]+)\.` + namespace + `\.svc:(\d+)`)

// localize moves the paths and addresses in a pod's text to this machine.
func (h *host) localize(o object, text string) string {
	name, c := o.Metadata.Name, o.Spec.Containers[0]
	text = serviceAddress.ReplaceAllStringFunc(text, func(address string) string {
		m := serviceAddress.FindStringSubmatch(address)
		s := h.objects.get(h.t, "Service/"+m[1])
		for _, p := range s.Spec.Ports {
			if strconv.Itoa(p.Port) == m[2] {
				return h.addr(h.behind(s), p.TargetPort)
			}
		}
		h.t.Fatalf("nothing serves %s", address)
		return ""
	})
	for _, p := range c.Ports {
		text = regexp.MustCompile(fmt.Sprintf(`([:=])%d$`, p.ContainerPort)).ReplaceAllString(text, fmt.Sprint("${1}", h.port(name, p.Name)))
	}
	moves := []string{"0.0.0.0", "127.0.0.1"}
	for _, m := range c.VolumeMounts {
		moves = append(moves, m.MountPath+"/", h.volume(name, m.Name)+"/")
	}
	return strings.NewReplacer(moves...).Replace(text)
}

// behind is the pod that a Service's address leads to: the one that it names, or else the first that it selects.
func (h *host) behind(service object) string {
	for _, o := range h.objects {
		if o.Spec.Template != nil && service.selects(*o.Spec.Template) {
			return o.Metadata.Name + "-0"
		}
	}
	return fmt.Sprint(service.Spec.Selector["statefulset.kubernetes.io/pod-name"])
}

// ready is the pod's readiness probe.
func (p *pod) ready(ctx context.Context) error { return get(ctx, p.probe, "") }

func get(ctx context.Context, url, token string) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return err
	}
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%s: %s", url, resp.Status)
	}
	return nil
}

// valuesFor leads to an S3 server whose keys are in the Secret "s3". The lease outlasts the tests'
// patience, so that only a hand-over brings a new primary in time.
func valuesFor(s3 *stores.S3) string {
	return fmt.Sprintf("--set=store.url=%s,store.endpoint=%s,store.region=%s,store.pathStyle=true,store.credentialsSecret=s3,config.lease-ttl=10m",
		s3.URL("kube"), s3.Endpoint, s3.Region)
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
