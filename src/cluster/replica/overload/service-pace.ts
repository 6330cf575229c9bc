/**
 * How fast a queue that has not been empty is served. Each figure is the better of the last two measurements, because a
 * single bad one may have included a stall. So both are 0 until requests have completed one after the other.
 */
export class ServicePace {
  /** How long a request takes once it has left the queue. */
  serviceMs = 0;
  /** How long the queue takes to release one unit of cost. */
  msPerCost = 0;
  #last = { serviceMs: 0, msPerCost: 0, endMs: Number.NEGATIVE_INFINITY };
  /** The cost that has left the queue since the last measurement. */
  #takenCost = 0;

  recordTaken(cost: number): void {
    this.#takenCost += cost;
  }

  /** Takes a measurement, unless the request overlapped the one that was measured last. */
  recordServed(endMs: number, serviceMs: number): void {
    const last = this.#last;
    if (endMs - serviceMs < last.endMs) return;
    const measured = (endMs - last.endMs) / this.#takenCost;
    const msPerCost = Number.isFinite(measured) ? measured : 0;
    this.serviceMs = Math.min(last.serviceMs, serviceMs);
    this.msPerCost = Math.min(last.msPerCost, msPerCost);
    this.#last = { serviceMs, msPerCost, endMs };
    this.#takenCost = 0;
  }
}
