package provider

import (
	"fmt"
	"testing"

	"github.com/hashicorp/terraform-plugin-testing/helper/resource"
	"github.com/hashicorp/terraform-plugin-testing/knownvalue"
	"github.com/hashicorp/terraform-plugin-testing/plancheck"
	"github.com/hashicorp/terraform-plugin-testing/statecheck"

	"github.com/redoubtdb/redoubt/control/wire"
	"github.com/redoubtdb/redoubt/test/oidcstub"
)

func TestIssuersAndTheirUsers(t *testing.T) {
	t.Parallel()
	c, stub := startControl(t), oidcstub.Start(t)
	admin, err := c.tokens.Create(t.Context(), "the test", wire.NewToken{Role: wire.Admin})
	if err != nil {
		t.Fatal(err)
	}
	c.env[envToken] = string(admin.Secret)

	const app, k8s = "redoubt_user.app", "redoubt_issuer.k8s"
	issuer := func(source, value string) string {
		return fmt.Sprintf("resource \"redoubt_issuer\" \"k8s\" {\nname = \"k8s\"\nurl = %q\n%s = %q\n}\n", stub.URL, source, value)
	}
	withTokens := func(more string) string {
		return user("app", "on +@read", "type = \"oidc\"\nissuer = redoubt_issuer.k8s.name\naudience = \"redoubt\"\n"+more)
	}

	c.steps(t,
		resource.TestStep{
			Config:            issuer("ca", stub.CA) + withTokens("subject = \"*\"\nclaims = {team = \"shop\"}"),
			ConfigStateChecks: []statecheck.StateCheck{value(k8s, "keep_keys", knownvalue.StringExact("24h"))},
		},
		resource.TestStep{ResourceName: k8s, ImportState: true, ImportStateId: "k8s", ImportStateVerify: true},
		resource.TestStep{ResourceName: app, ImportState: true, ImportStateId: "app", ImportStateVerify: true},
		resource.TestStep{Config: issuer("keys", stub.Keys()) + withTokens(`subject = "app"`), ConfigPlanChecks: action(k8s, plancheck.ResourceActionUpdate)},
		resource.TestStep{Config: issuer("keys", stub.Keys()) + user("app", "on +@read", passwords(1, "a long password 1"))},
		resource.TestStep{Config: issuer("keys", stub.Keys()) + withTokens(`subject = "app"`), ConfigPlanChecks: action(app, plancheck.ResourceActionUpdate)},
	)
}
