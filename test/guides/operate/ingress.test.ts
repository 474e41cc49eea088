import { ONE_MACHINE } from '../harness/clusters.js';
import { testGuide } from '../harness/guide.js';
import { installTraefik } from '../traefik.js';

testGuide('operate/ingress.md', {
  prepare: installTraefik,
  setup: `${ONE_MACHINE}
m1# mesoctl app run web --image nginx:1.27 --publish 80 --route http://shop.example.com --detach`,
});
