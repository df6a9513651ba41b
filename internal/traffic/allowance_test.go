package traffic

import (
	"bytes"
	"errors"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

const (
	monthly  = 1000_000_000
	capacity = monthly / 10
	day      = 24 * time.Hour
)

func newOptions(t testing.TB, l Limits) Options {
	return Options{Limits: l, File: filepath.Join(t.TempDir(), "traffic.json"),
		Logger: slog.New(slog.DiscardHandler)}
}

// open opens a meter that the test closes.
func open(t testing.TB, o Options) *Meter {
	m := Open(t.Context(), o)
	t.Cleanup(func() { m.Close() })
	return m
}

// crash stops a meter without its last write.
func crash(m *Meter) {
	m.stop()
	m.running.Wait()
	m.allowance.file = stateFile(os.DevNull)
}

// send takes up to a number of bytes in pieces, and returns how many it got.
func send(t testing.TB, m *Meter, c Class, most int) (sent int) {
	f := m.Begin(Recipient{Class: c})
	defer f.End()
	for sent < most {
		n := min(most-sent, 10_000)
		if !f.TakeNow(n) {
			if err := f.Take(t.Context(), n); err != nil {
				if !errors.Is(err, ErrSpent) {
					t.Error(err)
				}
				break
			}
		}
		sent += n
	}
	return sent
}

func wantAbout[N int | int64 | uint64](t *testing.T, what string, got N, least, most float64) {
	t.Helper()
	if float64(got) < least || float64(got) > most {
		t.Errorf("%s: %d, want %.0f to %.0f", what, got, least, most)
	}
}

func TestKeysGetTheLastFifth(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := open(t, newOptions(t, Limits{Monthly: monthly}))
		var sent atomic.Int64
		var clients sync.WaitGroup
		for range 100 {
			clients.Go(func() { sent.Add(int64(send(t, m, WithoutKey, monthly))) })
		}
		clients.Wait()
		wantAbout(t, "without a key", sent.Load(), 0.799*capacity, 0.8*capacity)
		if m.Admits(WithoutKey) || !m.Admits(WithKey) {
			t.Errorf("with a fifth left: %+v", m.Level())
		}
		wantAbout(t, "with a key", send(t, m, WithKey, monthly), 0.199*capacity, 0.201*capacity)
		if m.Admits(WithKey) {
			t.Error("a key is admitted at zero")
		}
		for _, c := range []Class{WithKey, WithoutKey} {
			time.Sleep(m.RetryAfter(c) - time.Second)
			early := m.Admits(c)
			if time.Sleep(2 * time.Second); early || !m.Admits(c) {
				t.Errorf("class %d is not admitted just when RetryAfter says", c)
			}
		}
	})
}

func TestRefillIsEvenAndEndsAfterThreeDays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := open(t, newOptions(t, Limits{Monthly: monthly}))
		send(t, m, WithKey, monthly)
		for _, days := range []float64{1, 2, 3, 3} {
			time.Sleep(day)
			wantAbout(t, "level", m.Level().Left, days*monthly/30-1, days*monthly/30+10_000)
		}
	})
}

func TestLevelAfterAStart(t *testing.T) {
	replace := func(old, with string) func(*Options) {
		return func(o *Options) {
			text, _ := os.ReadFile(o.File)
			os.WriteFile(o.File, bytes.Replace(text, []byte(old), []byte(with), 1), 0o600)
		}
	}
	for name, c := range map[string]struct {
		crashes     bool
		between     func(*Options)
		least, most float64 // parts of the first capacity, of which 0.3 was left
	}{
		"stop":        {least: 0.3, most: 0.3},
		"crash":       {crashes: true, least: 0.29, most: 0.3},
		"later clock": {between: func(*Options) { time.Sleep(400 * day) }, least: 0.3, most: 0.3},
		"raised":      {between: func(o *Options) { o.Monthly *= 2 }, least: 1.3, most: 1.3},
		"lowered":     {between: func(o *Options) { o.Monthly /= 2 }},
		"missing":     {between: func(o *Options) { os.Remove(o.File) }, least: 1, most: 1},
		"cut":         {between: func(o *Options) { os.Truncate(o.File, 9) }, least: 0.21, most: 0.22},
		"wrong digit": {between: replace(`"used":7`, `"used":1`), least: 0.21, most: 0.22},
		"unwritable": {between: func(o *Options) { o.File = filepath.Join(o.File+"-not", "file") },
			least: 0.21, most: 0.22},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				o := newOptions(t, Limits{Monthly: monthly})
				m := Open(t.Context(), o)
				send(t, m, WithKey, 0.7*capacity)
				if c.crashes {
					crash(m)
				}
				m.Close()
				if c.between != nil {
					c.between(&o)
				}
				wantAbout(t, "sent", send(t, open(t, o), WithKey, monthly), c.least*capacity-10_000,
					c.most*capacity)
			})
		})
	}
}

func TestCrashLoopLosesLittle(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o := newOptions(t, Limits{Monthly: monthly})
		for range 100 {
			m := open(t, o)
			send(t, m, WithoutKey, 1000)
			crash(m)
		}
		wantAbout(t, "level", open(t, o).Level().Left, 0.97*capacity, capacity-100*1000)
	})
}

func TestChangesOfTheSettingGainNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := open(t, newOptions(t, Limits{Monthly: monthly}))
		send(t, m, WithKey, 0.7*capacity)
		for _, other := range []uint64{monthly, 0, monthly / 100, monthly * 100} {
			m.Set(Limits{Monthly: other})
			synctest.Wait()
			m.Set(Limits{Monthly: monthly})
			wantAbout(t, "level", m.Level().Left, 0.3*capacity, 0.3*capacity)
		}
	})
}

func TestHungDiskDelaysSendersOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := open(t, newOptions(t, Limits{Monthly: monthly}))
		crash(m) // no write finishes from here on
		began := time.Now()
		wantAbout(t, "sent", send(t, m, WithKey, monthly), 0.99*capacity, 1.001*capacity)
		if waited := time.Since(began); waited != saveTimeout {
			t.Errorf("waited %s", waited)
		}
	})
}

func TestIdleMeterDoesNothing(t *testing.T) {
	o := newOptions(t, Limits{})
	idle := Open(t.Context(), o)
	for _, m := range []*Meter{nil, idle} {
		if send(t, m, WithoutKey, 1e6) != 1e6 || !m.Admits(WithoutKey) || m.Level() != (Level{}) {
			t.Errorf("level %+v", m.Level())
		}
	}
	idle.Close()
	if _, err := os.Stat(o.File); err == nil {
		t.Error("it wrote a file")
	}
}

// TestAnyThirtyDays mixes greedy and quiet hours with crashes, stops and changes of the setting.
func TestAnyThirtyDays(t *testing.T) {
	const small, step = monthly / 100, 6 * time.Hour
	for seed := range uint64(3) {
		synctest.Test(t, func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			o := newOptions(t, Limits{Monthly: small})
			m := open(t, o)
			var sent []int
			for i := range 45 * day / step {
				sent = append(sent, 0)
				for range random.IntN(4) {
					if i%100 > 12 || seed == 0 { // else the allowance fills up
						sent[i] += send(t, m, Class(random.IntN(2)), random.IntN(small/5))
					}
					switch synctest.Wait(); random.IntN(6) {
					case 0:
						crash(m)
						m = open(t, o)
					case 1:
						m.Close()
						m = open(t, o)
					case 2:
						m.Set(Limits{Monthly: random.Uint64N(3) * small / 3})
						m.Set(o.Limits)
					}
				}
				time.Sleep(step)
			}
			wantAbout(t, "the largest 30 days", largestSum(sent, int(month/step)+1), 0.8*small, 1.1*small)
		})
	}
}

func largestSum(values []int, window int) (largest int) {
	sum := 0
	for i, v := range values {
		if sum += v; i >= window {
			sum -= values[i-window]
		}
		largest = max(largest, sum)
	}
	return largest
}
