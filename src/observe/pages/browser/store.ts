/** The script of the store's page. It polls the member's health and metrics, and fetches keys on demand. */

import { element } from './parts/data.ts';
import { Gateway, reasonOf } from './store/gateway.ts';
import { Health } from './store/health.ts';
import { Keys } from './store/keys.ts';
import { showLeases } from './store/leases.ts';
import { Rates } from './store/rates.ts';
import { Space } from './store/space.ts';

/** Polling intervals in milliseconds. A hidden tab polls less often. */
const pollIntervalsMs = { rates: 1000, doctor: 2000, leases: 5000, hidden: 5000 };

const gateway = new Gateway();
const health = new Health(gateway);
const rates = new Rates();
const space = new Space(gateway);
const keys = new Keys(gateway);

const refreshLeases = (): Promise<void> => showLeases(gateway, rates.values.leases ?? 0);

async function refreshRates(): Promise<void> {
  const wasSilent = health.isSilent;
  health.recordPoll(await rates.refresh());
  if (!wasSilent || health.isSilent) return;
  if (element('#refusal').textContent !== '') void keys.show();
  if (element('#space-refusal').textContent !== '') void space.show();
}

async function repeat(pauseMs: number, action: () => Promise<void>): Promise<never> {
  for (;;) {
    await action().catch(reportError);
    await new Promise<void>((resolve) => {
      const wake = (): void => {
        document.removeEventListener('visibilitychange', wake);
        resolve();
      };
      document.addEventListener('visibilitychange', wake);
      setTimeout(wake, document.hidden ? pollIntervalsMs.hidden : pauseMs);
    });
  }
}

element('#login').addEventListener('submit', async (event) => {
  event.preventDefault();
  const field = element<HTMLInputElement>('#password');
  const password = field.value;
  field.value = '';
  element('#fault').textContent = '';
  try {
    await gateway.login(element<HTMLInputElement>('#user').value, password);
  } catch (error) {
    element('#fault').textContent = reasonOf(error);
    return;
  }
  await Promise.all([health.refresh(), keys.show(), space.show(), refreshLeases()]);
});

void repeat(pollIntervalsMs.doctor, () => health.refresh());
void refreshRates().then(() => {
  void repeat(pollIntervalsMs.rates, refreshRates);
  void repeat(pollIntervalsMs.leases, refreshLeases);
});
void keys.show();
void space.show();
