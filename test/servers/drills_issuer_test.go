package servers

import (
	"testing"

	"github.com/redoubtdb/redoubt/control/health/condition"
	"github.com/redoubtdb/redoubt/test/oidcstub"
	"github.com/redoubtdb/redoubt/test/runbooks"
	"github.com/redoubtdb/redoubt/test/stores"
	"github.com/redoubtdb/redoubt/test/testenv"
)

func TestDrillIssuerThatIsDown(t *testing.T) {
	testenv.Exhaustive(t)
	t.Parallel()
	s3, issuer := stores.StartVersityGW(t), oidcstub.Start(t)
	a := newMachine(t, "a", testenv.Redoubt(t))
	a.Start(a.InitArgs(s3)...).AwaitReady()
	a.createShop("--num-replicas-per-shard", "0")
	issuer.AwayAfter.Store(2) // the registration checks the discovery document and the keys
	a.says(0, "issuer create k8s --url "+issuer.URL+" --issuer-ca-file "+tempFile(t, issuer.CA))
	a.says(0, "user create checkout --cluster shop --access-string on --issuer k8s --subject app --audience "+oidcstub.Audience)

	d := runbooks.Await(t, a.Command, condition.IssuerUnavailable)
	contains(t, d.Run("redoubt issuer ls"), "k8s")
	contains(t, d.Run("redoubt issuer show", "NAME", "k8s"), "503")
	d.Do("fix the route, the name server or the issuer", func() { issuer.AwayAfter.Store(0) })
	d.Finish()
}
