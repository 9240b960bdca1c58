package helm

import (
	"crypto/tls"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/redoubtdb/redoubt/control/yamljson"
)

const alerts = "../monitoring/alerts.yml"

var monitored = []string{"--set", "metrics.serviceMonitor=true,metrics.labels.release=prometheus", "--set-file", "metrics.rules=" + alerts}

func TestLint(t *testing.T) {
	t.Parallel()
	for _, values := range [][]string{monitored, {"-f", "testdata/all.yaml"}, {"--set", sharded(3, 1)}} {
		_, err := helm(t, slices.Concat([]string{"lint", "--strict", chart}, least, values)...)
		must(t, err)
	}
}

func TestMistakesAreRefused(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ release, set, want string }{
		{"shop", "store.url=", "set store.url"},
		{"shop", "image.repository=", "set image.repository"},
		{"shop", "memory=2G", "memory"},
		{"shop", "replicas=2", "replicas"},
		{"shop", "config.requirepass=secret", "set auth.secret instead"},
		{"shop", "config.announce=db:1", "remove it"},
		{"shop", "tls.authClients=true", "needs tls.secret"},
		{"shop", "etcd.endpoints={http://etcd.example:2379},etcd.tlsSecret=certs", "needs https://"},
		{"shop", "metrics.rules=alerts.yml", "--set-file"},
		{"shop", "clusterMode.shards=2", "need clusterMode.enabled=true"},
		{"shop", sharded(2) + ",clusterMode.standalonePorts=true", "standalone clients cannot use"},
		{"shop", sharded(1) + ",relay.enabled=true", "only standalone clients"},
		{"shop", "relay.enabled=true,relay.tlsSecret=certs", "needs tls.secret"},
		{"shop", "store.url=s3://b/p,mirror.url=s3://b/p/", "not store.url"},
		{"shop", sharded(501), "shards"},
		{"shop", sharded(1) + ",config.cluster-announce-hostname=db", "set clusterMode.podDomain instead"},
		{strings.Repeat("s", 39), "nodes=3", "another release name"},
	} {
		out, err := helm(t, slices.Concat([]string{"template", c.release, chart}, least, []string{"--set", c.set})...)
		if err == nil || !strings.Contains(out, c.want) {
			t.Errorf("%s with %s: want %q, got %v", c.release, c.set, c.want, err)
		}
	}
}

func TestTLSAndKeyAreGivenOrTurnedOff(t *testing.T) {
	t.Parallel()
	const noTLS, noKey = "TLS is not configured", "There is no master key"
	const tlsIsOff, keyIsOff = "tls.enabled is false", "encryption.enabled is false"
	for set, want := range map[string][]string{
		"nodes=3":                  {noTLS, noKey},
		"tls.secret=certs":         {noKey},
		"tls.enabled=false":        {noKey},
		"encryption.secret=key":    {noTLS},
		"encryption.enabled=false": {noTLS},

		// `helm upgrade --reuse-values` of an earlier release has no defaults for the switches.
		"tls.enabled=null,encryption.enabled=null":                                        {noTLS, noKey},
		"tls.enabled=null,encryption.enabled=null,tls.secret=certs,encryption.secret=key": nil,

		"tls.enabled=false,encryption.enabled=false":                                        nil,
		"tls.secret=certs,encryption.secret=key":                                            nil,
		"tls.secret=certs,config.encryption-key=awskms:ARN":                                 nil,
		"tls.secret=certs,extraEnv[0].name=REDOUBT_ENCRYPTION_KEY,extraEnv[0].value=file:k": nil,
		"tls.secret=certs,extraEnv[0].name=TZ,extraEnv[0].value=UTC":                        {noKey},
		"tls.secret=certs,encryption.secret=key,config.encryption-key=":                     {noKey},
		"tls.secret=certs,tls.enabled=false,encryption.secret=key,encryption.enabled=false": {tlsIsOff, keyIsOff},
	} {
		out, err := helm(t, slices.Concat([]string{"template", "shop", chart, "--set", set}, undecided)...)
		got := slices.DeleteFunc([]string{noTLS, noKey, tlsIsOff, keyIsOff}, func(problem string) bool { return !strings.Contains(out, problem) })
		if !slices.Equal(got, want) || (err == nil) != (want == nil) {
			t.Errorf("%s: got %q and %v, want %q", set, got, err, want)
		}
	}
}

// TestObjectsFitTogether holds what neither a schema nor a process on this machine would notice.
func TestObjectsFitTogether(t *testing.T) {
	t.Parallel()
	all := render(t, append([]string{"--set", "job={status}"}, monitored...)...)
	for from, want := range map[string]string{
		"Service/shop-redoubt":                  "Deployment/shop-redoubt",
		"Service/shop-redoubt-etcd":             "StatefulSet/shop-redoubt-etcd",
		"PodDisruptionBudget/shop-redoubt-node": "Deployment/shop-redoubt",
		"PodDisruptionBudget/shop-redoubt-etcd": "StatefulSet/shop-redoubt-etcd",
		"ServiceMonitor/shop-redoubt-metrics":   "Service/shop-redoubt-metrics",
		"ServiceMonitor/shop-redoubt-etcd":      "Service/shop-redoubt-etcd",
	} {
		s := all.get(t, from)
		var got []string
		for key, o := range all {
			if s.Kind == "ServiceMonitor" && o.Kind == "Service" && s.selects(o) ||
				s.Kind != "ServiceMonitor" && o.Spec.Template != nil && s.selects(*o.Spec.Template) {
				got = append(got, key)
			}
		}
		if !slices.Equal(got, []string{want}) {
			t.Errorf("%s selects %v, want %s", from, got, want)
		}
		if s.Kind == "PodDisruptionBudget" && s.Spec.MaxUnavailable != 1 {
			t.Errorf("%s lets %d go at once", from, s.Spec.MaxUnavailable)
		}
	}

	secret := newHost(t, all).secret("shop-redoubt-etcd")
	cert, err := tls.X509KeyPair([]byte(secret["tls.crt"]), []byte(secret["tls.key"]))
	must(t, err)
	config := all.get(t, "Deployment/shop-redoubt").Spec.Template.Metadata.Annotations["redoubt/config"]
	members := serviceAddress.FindAllString(config, -1)
	if len(members) != 3 {
		t.Errorf("nodes know the members %v", members)
	}
	for _, address := range members {
		must(t, cert.Leaf.VerifyHostname(strings.TrimSuffix(address, ":2379")))
	}

	var file struct{ Groups []any }
	must(t, yamljson.Unmarshal([]byte(read(t, alerts)), &file))
	if got := all.get(t, "PrometheusRule/shop-redoubt").Spec.Groups; !reflect.DeepEqual(got, file.Groups) {
		t.Errorf("the rules have changed on their way: %v", got)
	}
}

func TestRelayHasNoCredentials(t *testing.T) {
	t.Parallel()
	if strings.Contains(template(t), "-relay") {
		t.Error("the default install has a relay")
	}
	manifest := template(t, "-s", "templates/relay.yaml",
		"--set=relay.enabled=true,relay.tlsSecret=own,tls.enabled=true,tls.secret=PRIVATE,auth.secret=PRIVATE,etcd.tlsSecret=PRIVATE",
		"--set=store.credentialsSecret=PRIVATE,encryption.enabled=true,encryption.secret=PRIVATE,serviceAccount.name=PRIVATE")
	if strings.Contains(manifest, "PRIVATE") {
		t.Errorf("the relay has a credential of the nodes:\n%s", manifest)
	}
}

// TestGivenSecretsRenderTheSame is what tools need that apply `helm template` again and again.
func TestGivenSecretsRenderTheSame(t *testing.T) {
	t.Parallel()
	const given = "--set=auth.secret=a,metrics.secret=m,etcd.tlsSecret=e"
	if first, second := template(t, given), template(t, given); first != second {
		t.Errorf("first\n%s\nthen\n%s", first, second)
	}
}

func TestClientReleasesReachOnlyTheClientPort(t *testing.T) {
	t.Parallel()
	ports := map[string][]int{}
	for _, rule := range render(t, "--set=nodes=0,etcd.clientReleases={bank}").get(t, "NetworkPolicy/shop-redoubt-etcd").Spec.Ingress {
		for _, from := range rule.From {
			release := from.PodSelector.MatchLabels["app.kubernetes.io/instance"]
			for _, p := range rule.Ports {
				ports[release] = append(ports[release], p.Port)
			}
		}
	}
	if want := map[string][]int{"shop": {2379, 2380}, "bank": {2379}}; !reflect.DeepEqual(ports, want) {
		t.Errorf("ports by release: %v, want %v", ports, want)
	}
}
