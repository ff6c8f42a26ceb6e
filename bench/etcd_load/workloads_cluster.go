// SPDX-License-Identifier: MPL-2.0

// Three members on loopback, and clients of them.
package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"io"
	"math/big"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"time"

	"go.etcd.io/etcd/clientv3"
)

const members = 3

type cluster struct {
	command   []string
	dir       string
	tls       *tls.Config
	web       *http.Client
	mutex     sync.Mutex // Guards changes of processes.
	processes [members]*exec.Cmd
	// Like those of an API server, these clients balance their calls over all members.
	clients [3]*clientv3.Client
}

func newCluster(command []string) *cluster {
	dir, err := os.MkdirTemp(*parentDir, "workloads-")
	if err != nil {
		panic(err)
	}
	return &cluster{command: command, dir: dir}
}

func (c *cluster) start() {
	c.makeCertificate()
	c.web = &http.Client{Transport: &http.Transport{TLSClientConfig: c.tls, MaxIdleConnsPerHost: 64}, Timeout: time.Minute}
	for i := range c.processes {
		c.startMember(i)
	}
	for i := range c.processes {
		c.awaitMember(i)
	}
	for i := range c.clients {
		c.clients[i] = c.connect(clientv3.Config{Endpoints: allURLs()})
	}
}

// remove keeps the mutex, so that no member starts afterwards.
func (c *cluster) remove() {
	c.mutex.Lock()
	for _, process := range c.processes {
		if process != nil {
			process.Process.Kill()
			process.Wait()
		}
	}
	os.RemoveAll(c.dir)
}

func clientURL(member int) string { return fmt.Sprint("https://127.0.0.1:", *firstPort+member) }
func peerURL(member int) string   { return clientURL(members + member) }
func allURLs() []string           { return []string{clientURL(0), clientURL(1), clientURL(2)} }

func (c *cluster) dataDir(member int) string { return fmt.Sprint(c.dir, "/", member) }
func (c *cluster) pid(member int) int        { return c.processes[member].Process.Pid }

// One self-signed certificate serves as the authority, and for all members and clients.
func (c *cluster) makeCertificate() {
	key := must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "workloads"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(1, 0, 0),
		IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}, IsCA: true, BasicConstraintsValid: true}
	certificate := must(x509.CreateCertificate(rand.Reader, template, template, &key.PublicKey, key))
	save := func(name, kind string, bytes []byte) {
		check(os.WriteFile(c.dir+"/"+name, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: bytes}), 0o600))
	}
	save("cert.pem", "CERTIFICATE", certificate)
	save("key.pem", "PRIVATE KEY", must(x509.MarshalPKCS8PrivateKey(key)))
	c.tls = &tls.Config{RootCAs: x509.NewCertPool(),
		Certificates: []tls.Certificate{{Certificate: [][]byte{certificate}, PrivateKey: key}}}
	c.tls.RootCAs.AddCert(must(x509.ParseCertificate(certificate)))
}

func (c *cluster) startMember(i int) {
	words := append(append([]string{}, c.command[1:]...), fmt.Sprint("--name=m", i), "--data-dir="+c.dataDir(i),
		"--listen-client-urls="+clientURL(i), "--advertise-client-urls="+clientURL(i),
		"--listen-peer-urls="+peerURL(i), "--initial-advertise-peer-urls="+peerURL(i),
		fmt.Sprintf("--initial-cluster=m0=%s,m1=%s,m2=%s", peerURL(0), peerURL(1), peerURL(2)),
		"--quota-backend-bytes=8000000000", "--log-level=error")
	for _, side := range []string{"--", "--peer-"} {
		words = append(words, side+"cert-file="+c.dir+"/cert.pem", side+"key-file="+c.dir+"/key.pem",
			side+"trusted-ca-file="+c.dir+"/cert.pem", side+"client-cert-auth")
	}
	process := exec.Command(c.command[0], words...)
	process.Stderr = must(os.Create(c.dataDir(i) + ".log"))
	c.mutex.Lock()
	err := process.Start()
	if err == nil {
		c.processes[i] = process
	}
	c.mutex.Unlock()
	check(err)
}

func (c *cluster) stopMember(i int, how syscall.Signal) {
	c.mutex.Lock()
	defer c.mutex.Unlock()
	c.processes[i].Process.Signal(how)
	c.processes[i].Wait()
	c.processes[i] = nil
}

// awaitMember returns once the member has answered a linearizable read.
func (c *cluster) awaitMember(i int) {
	for began := time.Now(); ; time.Sleep(10 * time.Millisecond) {
		_, err := c.fetch(i, "/v3/kv/range", `{"key":"AA=="}`)
		if err == nil {
			return
		}
		if time.Since(began) > 2*time.Minute {
			expect(false, "member %d does not serve: %v\n%s", i, err, must(os.ReadFile(c.dataDir(i)+".log")))
		}
	}
}

// fetch sends a POST if there is a body, and otherwise a GET.
func (c *cluster) fetch(member int, path, body string) (string, error) {
	method := http.MethodPost
	if body == "" {
		method = http.MethodGet
	}
	response, err := c.web.Do(must(http.NewRequest(method, clientURL(member)+path, strings.NewReader(body))))
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode != http.StatusOK {
		err = fmt.Errorf("%s: %s: %s", path, response.Status, text)
	}
	return string(text), err
}

func (c *cluster) connect(config clientv3.Config) *clientv3.Client {
	config.TLS = c.tls
	return quietClient(config)
}

func (c *cluster) client(number int) *clientv3.Client { return c.clients[number%len(c.clients)] }

// pinnedClient returns a client with an open connection to one member.
func (c *cluster) pinnedClient(member int) *clientv3.Client {
	client := c.connect(clientv3.Config{Endpoints: []string{clientURL(member % members)}})
	must(client.Get(ctx, "connected", clientv3.WithSerializable()))
	return client
}

// pinnedClients spreads the clients evenly over the members.
func (c *cluster) pinnedClients(count int) []*clientv3.Client {
	clients := make([]*clientv3.Client, count)
	forEach(count, 16, func(i int) { clients[i] = c.pinnedClient(i) })
	return clients
}

func (c *cluster) follower() int {
	status := must(c.client(0).Status(ctx, clientURL(0)))
	if status.Leader == status.Header.MemberId {
		return 1
	}
	return 0
}
