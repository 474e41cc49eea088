import { describe, expect, it } from 'vitest';
import {
  formatRateLimit,
  parseRateLimit,
  parseRateLimitLabels,
  rateLimitLabels,
} from '../../../src/wire/rate-limits.js';

describe('rate limits', () => {
  it.each([
    ['net_out', '100Mbit', 12_500_000, '100Mbit'],
    ['net_in', '1.5gbit', 187_500_000, '1500Mbit'],
    ['net_in', '8kbit', 1000, '8kbit'],
    ['net_in', '8.01kbit', 1001, '8.008kbit'],
    ['net_in', '100Gbit', 12.5e9, '100Gbit'],
    ['disk_read', '50M', 50 * 2 ** 20, '50M'],
    ['disk_write', '1.1K', 1126, '1126B'],
    ['disk_iops', '500', 500, '500'],
  ] as const)('parses %s=%s, and formats it without loss', (name, text, rate, formatted) => {
    expect(parseRateLimit(name, text)).toBe(rate);
    expect(formatRateLimit(name, rate)).toBe(formatted);
    expect(parseRateLimit(name, formatted)).toBe(rate);
  });

  it.each([
    ['net_out', '100M'],
    ['net_out', '100'],
    ['net_out', '7kbit'],
    ['net_out', '101Gbit'],
    ['disk_read', '50'],
    ['disk_read', '50Mbit'],
    ['disk_read', '0M'],
    ['disk_iops', '1'],
    ['disk_iops', '2.5'],
    ['disk_iops', ''],
  ] as const)('rejects %s=%s', (name, text) => {
    expect(parseRateLimit(name, text)).toMatchObject({ message: expect.stringContaining(`"${text}" is not a`) });
  });

  it('reads the limits back from their labels', () => {
    const limits = { net_out: 625_000, disk_iops: 500 };
    expect(parseRateLimitLabels({ labels: rateLimitLabels(limits, {}) })).toEqual(limits);
    expect(parseRateLimitLabels(undefined)).toBeUndefined();
  });

  it('names the label that has an invalid value', () => {
    expect(parseRateLimitLabels({ labels: [{ key: 'mesoctl.limits.net_in', value: 'fast' }] })).toMatchObject({
      message: expect.stringMatching(/^The label mesoctl.limits.net_in is invalid: "fast" is not a rate/),
    });
  });

  it.each(['5Mbit', 'fast'])("gives no effect to a definition's own label with the value %s", (value) => {
    const key = 'mesoctl.limits.net_in';
    const labels = [...rateLimitLabels(undefined, { [key]: value }), { key, value }];
    expect(parseRateLimitLabels({ labels })).toBeUndefined();
  });
});
