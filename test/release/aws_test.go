package release

import (
	"os"
	"strings"
	"testing"
)

// The sections of docs/operating/aws.md.
var (
	instancesSection  = tested("Check the instances")
	databaseSection   = tested("Create a cluster on the instances")
	volumeSection     = tested("Replace a lost volume")
	packageSection    = tested("Upgrade the instances")
	allVolumesSection = tested("Rebuild after all volumes are lost")
)

const (
	firstPackage   = "1.9.10"
	waitsForAToken = "waiting for a new join token"
)

// found boots the founder last, without S3 at first, and interrupts it before it has stored all parameters.
func (c *cloud) found(t *testing.T) {
	c.publish(t, firstPackage, "rpm provider")
	c.setPackage(t, firstPackage)
	for _, name := range []string{"a", "b", "c"} {
		c.newVolume(t, name)
	}
	first := newAddress()
	second, third := c.launch(t, "b", newAddress()), c.launch(t, "c", newAddress())
	c.s3Outages.Store(first, true)
	check(t, os.Mkdir(c.parameter("api-token"), 0o700))
	c.setHosts(t, c.launch(t, "a", first), second, third)
	c.hosts[0].awaitBootLog(t, "not founding an installation")
	second.awaitBootLog(t, "waiting for the first server's join token")
	c.s3Outages.Delete(first)
	c.hosts[0].awaitBootLog(t, "api-token: Is a directory")
	check(t, os.Remove(c.parameter("api-token")))
	for _, h := range c.hosts {
		h.awaitSetUp(t)
	}
	contains(t, c.follow(t, instancesSection, c.all()), "us-east-1a", "us-east-1b", "us-east-1c")

	const password = "password-of-the-test"
	write(t, c.home+"/.terraformrc", terraformSettings(t, "/root/"+c.version))
	write(t, c.home+"/main.tf", read(t, terraformPath(t, "examples/aws-servers/database/main.tf")))
	printed := c.follow(t, databaseSection, prompts{"app": c.app.serverHost}, "$(openssl rand -hex 16)", password)
	c.startApplications(t, strings.Replace(printedURL.FindString(printed), "@", ":"+password+"@", 1))
}

// replaceInstances keeps the volumes, and has no join token. The second instance is lost without a shutdown.
func (c *cloud) replaceInstances(t *testing.T) {
	c.hosts[0].enter(t, "redoubt server token revoke --all")
	for i, h := range c.hosts {
		h.enter(t, "echo 'log-format: json' >>/etc/redoubt/server.yaml")
		if i == 1 {
			h.disconnect(t)
			h.destroy(t)
		} else {
			h.shutDown(t)
		}
		c.verifyWrites(t)
		h = c.relaunch(t, i)
		h.awaitSetUp(t)
		c.awaitHealthy(t)
		h.enter(t, "grep -x 'log-format: json' /etc/redoubt/server.yaml; ! compgen -G '"+serverDir+"/etcd.aside-*'")
	}
}

func (c *cloud) rebootWithoutSSM(t *testing.T) {
	h := c.hosts[2]
	h.enter(t, "rm /usr/bin/aws")
	h.shutDown(t)
	c.start(t, h)
	c.awaitHealthy(t)
	installAWS(t, h)
}

// loseFoundersVolume checks each of the two guards against a second installation: the parameter, then the bucket.
func (c *cloud) loseFoundersVolume(t *testing.T) {
	c.hosts[0].destroy(t)
	c.newVolume(t, "a")
	a := c.relaunch(t, 0)
	a.awaitBootLog(t, waitsForAToken)
	write(t, c.parameter("join"), "none")
	a.awaitBootLog(t, "already has an installation")
	c.verifyWrites(t)
	c.follow(t, volumeSection, prompts{"a": c.hosts[1], "c": a})
	a.awaitSetUp(t)
}

// upgradePackage then replaces an instance while Terraform names the former package.
func (c *cloud) upgradePackage(t *testing.T) {
	c.publish(t, "1.10.0", "rpm")
	c.setPackage(t, c.version)
	c.follow(t, packageSection, c.all())
	c.awaitHealthy(t)
	c.setPackage(t, firstPackage)
	c.hosts[1].shutDown(t)
	b := c.relaunch(t, 1)
	b.awaitBootLog(t, "this volume has run Redoubt v"+c.version)
	c.setPackage(t, c.version)
	b.awaitSetUp(t)
}

func (c *cloud) loseAllVolumes(t *testing.T) {
	contains(t, c.hosts[0].enter(t, "! redoubt-aws rebuild"), "already set up")
	c.destroyAll(t)
	for i, h := range c.hosts {
		c.newVolume(t, h.name)
		c.hosts[i] = c.launch(t, h.name, h.address)
	}
	c.setHosts(t, c.hosts...)
	a := c.hosts[0]
	a.awaitBootLog(t, waitsForAToken)
	for i, command := range pageCommands(t, allVolumesSection) {
		if a.enter(t, command.line); i == 0 {
			for _, h := range c.hosts {
				h.awaitSetUp(t)
			}
		}
	}
}
